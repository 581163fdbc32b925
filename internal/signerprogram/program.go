package signerprogram

import (
	"bufio"
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
)

// exitGrace is how long a program may run after its input is closed, before it is killed.
const exitGrace = 2 * time.Second

// Program is a running signer program. It implements client.TypedDataSigner. The first failure stops the program,
// and every later request returns the same error, so a person who has refused once is not asked again.
type Program struct {
	name    string // omits the arguments, which may be secret
	timeout time.Duration
	address crypto.Address

	mu        sync.Mutex // allows one request at a time; guards the fields below
	requests  io.Writer
	responses *bufio.Scanner
	stop      func() string // ends the process, and describes its exit status
	failure   error
}

// Start runs a command line without a shell, and asks the program for its address. The line is split at spaces, except
// within double quotes. Each request may take up to timeout. The program's standard error is copied to stderr, and its
// input is closed when ctx or this process ends.
func Start(ctx context.Context, line string, timeout time.Duration, stderr io.Writer) (*Program, error) {
	splitter := csv.NewReader(strings.NewReader(strings.TrimSpace(line)))
	splitter.Comma, splitter.TrimLeadingSpace = ' ', true
	commands, err := splitter.ReadAll()
	if err != nil || len(commands) != 1 {
		return nil, errors.New("the signer command must name a program on one line, and double quotes must enclose whole arguments")
	}
	p := &Program{name: commands[0][0], timeout: timeout}
	if err := p.launch(ctx, commands[0][1:], stderr); err != nil {
		return nil, fmt.Errorf("cannot start the signer program: %w", err)
	}
	return p, p.call(ctx, request{Method: methodAddress}, func(r response) error {
		if p.address = r.Address; r.Address.IsZero() {
			return errors.New("returned no address")
		}
		return nil
	})
}

// launch starts the process. It stays in tally's process group, so that it can prompt on the terminal.
func (p *Program) launch(ctx context.Context, arguments []string, stderr io.Writer) error {
	running, end := context.WithCancel(ctx)
	process := exec.CommandContext(running, p.name, arguments...)
	p.stop = sync.OnceValue(func() string {
		end()
		_ = process.Wait() // ProcessState describes the result
		return process.ProcessState.String()
	})
	in, inErr := process.StdinPipe()
	out, outErr := process.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return err
	}
	// Hiding the file makes exec copy through a pipe. Otherwise a child of a killed program would keep tally's
	// standard error open, and a script that reads it would hang.
	process.Stderr = struct{ io.Writer }{stderr}
	process.Cancel, process.WaitDelay = in.Close, exitGrace
	p.requests, p.responses = in, bufio.NewScanner(out)
	p.responses.Buffer(nil, maxResponseBytes)
	return process.Start()
}

// Address returns the address of the program's key.
func (p *Program) Address() crypto.Address { return p.address }

// SignDigest signs a digest that has no typed data. The signature is normalised and verified.
func (p *Program) SignDigest(ctx context.Context, digest crypto.Hash) (crypto.Signature, error) {
	return p.sign(ctx, digest, nil)
}

// SignTypedData is like SignDigest, but also gives the program the typed data of the digest.
func (p *Program) SignTypedData(ctx context.Context, digest crypto.Hash, data ledger.TypedData) (crypto.Signature, error) {
	return p.sign(ctx, digest, data)
}

func (p *Program) sign(ctx context.Context, digest crypto.Hash, typedData any) (signature crypto.Signature, err error) {
	err = p.call(ctx, request{Method: methodSign, Digest: &digest, TypedData: typedData}, func(r response) (err error) {
		signature, err = ParseSignature(r.Signature, digest, p.Address())
		if errors.Is(err, crypto.ErrSigner) {
			return errors.New("signed with another key, or signed other data")
		} else if err != nil {
			return fmt.Errorf("returned an invalid %w", err)
		}
		return nil
	})
	return signature, err
}

// call sends a request, and passes the response to accept.
func (p *Program) call(ctx context.Context, r request, accept func(response) error) error {
	defer awake.Pause(ctx)() // waiting for a person or a device must not use up the time allowed for a node
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failure != nil {
		return p.failure
	}
	answer, err := p.exchange(ctx, r)
	if err == nil {
		err = accept(answer)
	}
	if err != nil {
		p.stop()
		p.failure = fmt.Errorf("the program %s %w", p.name, err)
	}
	return p.failure
}

// exchange writes a request and reads its response. After an error, the caller must stop the program, which
// unblocks the reading goroutine.
func (p *Program) exchange(ctx context.Context, r request) (response, error) {
	r.Version = version
	answered := make(chan bool, 1)
	go func() {
		// If the program has exited, the write fails, but the program may have printed its reason first.
		_ = json.NewEncoder(p.requests).Encode(r)
		answered <- p.responses.Scan()
	}()
	select {
	case <-ctx.Done():
		return response{}, fmt.Errorf("was interrupted: %w", ctx.Err())
	case <-time.After(p.timeout):
		return response{}, fmt.Errorf("did not answer within %s", p.timeout)
	case ok := <-answered:
		if ok {
			return parseResponse(p.responses.Bytes())
		}
	}
	if errors.Is(p.responses.Err(), bufio.ErrTooLong) {
		return response{}, fmt.Errorf("printed a line of more than %d bytes", maxResponseBytes)
	}
	return response{}, fmt.Errorf("ended without an answer (%s)", p.stop())
}

func parseResponse(line []byte) (r response, err error) {
	if err := json.Unmarshal(line, &r); err != nil {
		return r, fmt.Errorf("printed an invalid response (%w); it must print other messages on standard error", err)
	}
	if r.Error != "" {
		return r, fmt.Errorf("refused: %q", r.Error)
	}
	return r, nil
}
