package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/wallet/approvals"
	"github.com/tallystick/tallystick/wallet/txfile"
)

const approvalsAddress = "127.0.0.1:8090"

func newApprovals() *cobra.Command {
	return group("approvals", "Collect signatures for payments and votes in a browser", newApprovalsServe(), newApprovalsSubmit(), newApprovalsNonce())
}

func newApprovalsServe() *cobra.Command {
	c := &cobra.Command{
		Use:   "serve",
		Short: "Run the web service for clerks, approvers and directors",
		Long: "Serve the pages in which clerks create payments, and approvers sign them with browser wallets. " +
			"The service holds no signing key, and sends each draft when its last signature arrives.",
		Example: "  tally approvals serve --account 0xf39F… --address-book book.csv --explorer http://127.0.0.1:8845",
	}
	f, s := addNodeFlags(c), &approvals.Service{}
	accounts := c.Flags().StringSlice("account", nil, "comma-separated `ADDRESSES` of your organisation's accounts; include the admin account to vote")
	listen := c.Flags().String("listen", approvalsAddress, "serve the pages on `ADDRESS` (host:port); any host but loopback needs --keys-file and --trusted-proxies")
	c.Flags().StringVar(&s.Dir, "dir", "approvals", "store the drafts in `DIR`")
	c.Flags().StringVar(&s.AddressBook, "address-book", "", "CSV `FILE` (address, name) of the payees, which also names your accounts and keys")
	c.Flags().StringVar(&s.KeysFile, "keys-file", "", "require one of the API keys in this `FILE`; clerks need the scopes read and submit, and approvers read")
	noKeys := c.Flags().Bool("no-keys", false, "show the drafts and balances to every user of this machine; "+
		"without --keys-file, needed if the node needs an API key")
	var proxies []string
	addProxiesFlag(c, &proxies)
	var accessLog string
	addAccessLogFlag(c, &accessLog, config.AccessLogDir+" in --dir")
	c.Flags().StringVar(&s.Explorer, "explorer", "", "link to the explorer at this `URL`")
	c.Flags().StringVar(&s.WalletRPC, "wallet-rpc", "", "offer to add the network to a wallet that lacks it, with this node `URL`, which every user can read")
	durationVar(c, &s.ValidFor, "valid-for", 24*time.Hour, "time until a reserved nonce or, by default, a new draft expires")
	return withAction(c, func(c *cobra.Command, _ []string) error {
		s.Log, s.Explorer = slog.New(slog.NewTextHandler(c.ErrOrStderr(), nil)), strings.TrimRight(s.Explorer, "/")
		if err := checkApprovalsFlags(s, *accounts); err != nil {
			return exitError(exitUsage, err, "")
		}
		var err error
		if s.TrustedProxies, err = parseProxies(proxies); err != nil {
			return err
		}
		if err := checkApprovalsKeys(s, f, *listen, *noKeys); err != nil {
			return err
		}
		if s.AccessLog, err = openAccessLog(c, accessLog, filepath.Join(s.Dir, config.AccessLogDir), "approvals", s.Log); err != nil {
			return err
		}
		defer s.AccessLog.Close()
		listener, err := listenOnFlag("--listen", *listen)
		if err != nil {
			return err
		}
		defer listener.Close()
		program.IgnoreSIGHUP()
		ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
		defer stop()
		return f.with(ctx, func(timed context.Context, node *client.Client) error {
			s.Node = node
			for _, account := range s.Accounts {
				if _, err := node.Authority(timed, account); err != nil {
					return err
				}
			}
			if err := node.CheckSubmitScope(timed); err != nil {
				return err
			}
			return s.Run(ctx, listener, func() { fmt.Fprintf(c.OutOrStdout(), "serving http://%s\n", listener.Addr()) })
		})
	})
}

func checkApprovalsFlags(s *approvals.Service, accounts []string) (err error) {
	switch {
	case len(accounts) == 0:
		return errors.New("--account is missing")
	case s.ValidFor < time.Second:
		return fmt.Errorf("--valid-for %s: must be at least 1s", s.ValidFor)
	case s.Explorer != "" && !strings.HasPrefix(s.Explorer, "http://") && !strings.HasPrefix(s.Explorer, "https://"):
		return errors.New("--explorer must start with http:// or https://")
	case s.WalletRPC != "" && !config.WalletAccepts(s.WalletRPC):
		return errors.New("--wallet-rpc must be an https:// URL, or an http:// URL of localhost or 127.0.0.1")
	}
	s.Accounts, err = tryMapItems(accounts, parseAddress)
	if err == nil && s.AddressBook != "" {
		_, err = addressbook.LoadPayees(s.AddressBook, csvfile.Mapping{})
	}
	if err == nil && s.KeysFile != "" {
		_, err = apikey.Load(s.KeysFile, s.Log)
	}
	return err
}

// checkApprovalsKeys refuses to expose the users' keys, or to show without a key what the node shows only with one.
func checkApprovalsKeys(s *approvals.Service, node *nodeFlags, listen string, noKeys bool) error {
	if s.KeysFile != "" {
		if noKeys { // left in a service definition, the flag would open the service when the key file setting is lost
			return exitError(exitUsage, errors.New("--no-keys conflicts with --keys-file"), "remove one of them")
		}
		return checkPlaintextKeys(listen, s.TrustedProxies)
	}
	options, err := node.access.options()
	if err != nil {
		return err
	}
	if usesAPIKey(options, node.urls) && !noKeys {
		return exitError(exitUsage, errors.New("the service reads its node with an API key, but would show drafts and balances without one"),
			"pass --keys-file, or --no-keys if every user of this machine may see them")
	}
	return nil
}

// approvalsCommand makes c post to a running service. prepare converts the command's argument to the path and the body.
func approvalsCommand(c *cobra.Command, prepare func(argument string) (path string, body []byte, err error)) *cobra.Command {
	f := &nodeFlags{}
	service := c.Flags().String("service", "http://"+approvalsAddress, "`URL` of the approvals service")
	durationVar(c, &f.timeout, "timeout", 30*time.Second, "maximum time to wait for the service")
	f.access.add(c)
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		site := strings.TrimRight(*service, "/")
		path, body, invalid := prepare(arguments[0])
		access, noAccess := f.access.options()
		request, err := http.NewRequestWithContext(c.Context(), http.MethodPost, site+path, bytes.NewReader(body))
		if err = cmp.Or(invalid, noAccess, exitError(exitUsage, err, "give --service a URL such as http://"+approvalsAddress)); err != nil {
			return err
		}
		request.Header = client.Header(access.APIKey)
		transport := client.ExplainRedirects(&http.Transport{TLSClientConfig: access.TLS()})
		response, err := (&http.Client{Timeout: f.timeout, Transport: transport}).Do(request)
		if err != nil {
			err = fmt.Errorf("%s: %w", site, errors.Unwrap(err)) // a *url.Error can quote a redirect's target, with its secrets
			return exitError(exitUnreachable, err, "check --service; it is safe to run this command again")
		}
		defer response.Body.Close()
		var result approvals.Response
		switch err := json.NewDecoder(io.LimitReader(response.Body, txfile.MaxBytes)).Decode(&result); {
		case response.StatusCode == http.StatusUnauthorized:
			return exitError(exitConfig, errors.New("the service requires a valid API key"), "give your key in --api-key-file or $"+apiKeyVariable)
		case len(result.Unaccepted) > 0:
			hint := "correct the file, or if you intend this, add --accept " + strings.Join(result.Unaccepted, ",")
			return &failure{code: exitRefused, err: errors.New(result.Detail), hint: hint, name: result.Unaccepted[0]}
		case result.Detail != "":
			return exitError(exitFailed, errors.New(result.Detail), "")
		case err != nil || result.Nonce == nil:
			return exitError(exitUnreachable, fmt.Errorf("%s gave no valid response (status %d)", site, response.StatusCode), "check --service")
		case result.BodyHash != nil:
			for _, warning := range result.Warnings {
				warn(c, "%s", warning)
			}
			return show(c, result, fmt.Sprintf("%s/drafts/%s\n", site, result.BodyHash))
		}
		return show(c, result, fmt.Sprintln(*result.Nonce))
	})
}

func newApprovalsSubmit() *cobra.Command {
	c := &cobra.Command{
		Use:   "submit FILE",
		Short: "Submit a transaction file for approval",
		Long: "Submit the transaction in FILE, and print its page's URL. " +
			"The service never changes it, and refuses it if a draft that is not withdrawn has its nonce. " +
			"If the service already has the transaction, it adds the file's signatures, which needs only the read scope. " +
			"It refuses a repeated payment, an unlisted payee and irreversible harm, unless --accept names the finding. " +
			"Build FILE with a --valid-for that gives the approvers enough time, such as 7d.",
		Example: "  tally approvals submit payroll.json",
	}
	accepted := c.Flags().StringSlice("accept", nil, "continue despite the findings with these comma-separated `NAMES`, which the refusal prints")
	return approvalsCommand(c, func(name string) (string, []byte, error) {
		for _, finding := range *accepted {
			if names := approvals.FindingNames(); !slices.Contains(names, finding) {
				return "", nil, exitError(exitUsage, fmt.Errorf("--accept %q: no finding has that name", finding), "use "+strings.Join(names, ", "))
			}
		}
		data, err := readInput(c, name, txfile.MaxBytes)
		return approvals.DraftsPath + "?" + url.Values{approvals.AcceptParameter: *accepted}.Encode(), data, err
	})
}

func newApprovalsNonce() *cobra.Command {
	c := &cobra.Command{
		Use:   "nonce ADDRESS",
		Short: "Reserve a nonce for a transaction that you will submit",
		Long: "Print a nonce of the account at ADDRESS that none of the service's drafts uses. " +
			"The service gives it to nobody else until its --valid-for has passed.",
		Example: "  tally approvals nonce 0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266",
	}
	return approvalsCommand(c, func(text string) (string, []byte, error) {
		account, err := parseAddress(text)
		return approvals.NoncesPath + account.String(), nil, err
	})
}
