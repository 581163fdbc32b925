package native

import (
	"bytes"
	"cmp"
	"encoding/hex"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// takeSponsoredPage takes a page whose cursor is the state key of an account, asset or deposit record, in hex.
func takeSponsoredPage(req *jsonrpc.Request) page[[]byte] {
	return takePage(req, func(cursor string) ([]byte, bool) {
		key, err := hex.DecodeString(cursor)
		prefix := key[:max(0, len(key)-crypto.AddressSize)]
		known := bytes.Equal(prefix, ledger.KeyAccounts()) || bytes.Equal(prefix, ledger.KeyAssets()) || bytes.Equal(prefix, ledger.KeyDeposits())
		return key, err == nil && known
	})
}

// getSponsored reads up to p.limit records: the accounts, the assets and then the deposit records, in the order of their keys.
// The state has no index of accounts by member. The result is nil if the member does not exist.
func (a *API) getSponsored(member crypto.Address, p page[[]byte]) (*wire.Sponsored, error) {
	state, err := a.node.State()
	if err != nil {
		return nil, err
	}
	if _, exists, err := ledger.ReadMember(state, member); err != nil || !exists {
		return nil, err
	}
	s := sponsoredScan{state: state, member: member, page: p, out: wire.Sponsored{Assets: []crypto.Address{}}}
	if err := s.scan(ledger.KeyAccounts(), s.account); err != nil {
		return nil, err
	}
	if err := s.scan(ledger.KeyAssets(), s.asset); err != nil {
		return nil, err
	}
	if err := s.scan(ledger.KeyDeposits(), s.deposit); err != nil {
		return nil, err
	}
	return &s.out, nil
}

// sponsoredScan builds one part of the result of ledger_getSponsored.
type sponsoredScan struct {
	state  ledger.Reader
	member crypto.Address
	page   page[[]byte] // the number of records that may still be read, and the key of the last record read
	out    wire.Sponsored
}

// scan calls visit for the records with the prefix, until the page is full.
func (s *sponsoredScan) scan(prefix []byte, visit func(address crypto.Address, value []byte) error) error {
	var failed error
	err := s.state.Scan(prefix, s.page.after, func(key, value []byte) bool {
		if s.page.limit == 0 {
			s.out.Next = new(hex.EncodeToString(s.page.after))
			return false
		}
		s.page.limit, s.page.after = s.page.limit-1, bytes.Clone(key)
		failed = visit(crypto.Address(key[len(prefix):]), value)
		return failed == nil
	})
	return cmp.Or(err, failed)
}

func (s *sponsoredScan) account(address crypto.Address, value []byte) error {
	account, err := ledger.DecodeAccount(value)
	if account.Member == s.member && address != s.member && account.Status != ledger.StatusClosed {
		s.out.Accounts++
	}
	return err
}

func (s *sponsoredScan) asset(address crypto.Address, value []byte) error {
	asset, err := ledger.DecodeAsset(value)
	if err != nil || asset.Status.Retired() {
		return err
	}
	issuer, err := readRecord(s.state, ledger.KeyAccount(asset.Issuer), ledger.DecodeAccount)
	if issuer.Member == s.member {
		s.out.Assets = append(s.out.Assets, address)
	}
	return err
}

func (s *sponsoredScan) deposit(_ crypto.Address, value []byte) error {
	deposit, err := ledger.DecodeDeposit(value)
	if err != nil || deposit.Member != s.member {
		return err
	}
	asset, err := readRecord(s.state, ledger.KeyAsset(deposit.Asset), ledger.DecodeAsset)
	if !asset.Status.Retired() {
		s.out.DepositAssets = append(s.out.DepositAssets, deposit.Asset)
	}
	return err
}
