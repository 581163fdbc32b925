package ledgertest

import (
	"encoding/json"
	"strconv"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// typedMessage is the JSON form of an EIP-712 message. It combines the fields of all operation types.
type typedMessage struct {
	Sender     crypto.Address `json:"sender"`
	Nonce      string         `json:"nonce"`
	ValidUntil string         `json:"validUntil"`
	Memo       string         `json:"memo"`

	Legs      []typedLeg     `json:"legs"`
	Symbol    string         `json:"symbol"`
	Name      string         `json:"name"`
	Decimals  uint8          `json:"decimals"`
	Cap       ledger.Amount  `json:"cap"`
	Flags     uint32         `json:"flags"`
	Asset     crypto.Address `json:"asset"`
	From      crypto.Address `json:"from"`
	To        crypto.Address `json:"to"`
	Amount    ledger.Amount  `json:"amount"`
	Reference string         `json:"reference"`

	Threshold string         `json:"threshold"`
	Keys      []ledger.Key   `json:"keys"`
	Account   crypto.Address `json:"account"`
	Hold      crypto.Address `json:"hold"`
	Arbiter   crypto.Address `json:"arbiter"`
	Expiry    string         `json:"expiry"`

	Captures []ledger.Capture `json:"captures"`
	Holds    []typedHold      `json:"holds"`
	URI      string           `json:"uri"`
	Hash     crypto.Hash      `json:"hash"`
	Reason   uint16           `json:"reason"`

	Owner    crypto.Address   `json:"owner"`
	Spender  crypto.Address   `json:"spender"`
	Purpose  ledger.Purpose   `json:"purpose"`
	Period   string           `json:"period"`
	Monthly  bool             `json:"monthly"`
	AnyPayee bool             `json:"anyPayee"`
	Payees   []crypto.Address `json:"payees"`

	ReserveAsset crypto.Address `json:"reserveAsset"`
	Member       crypto.Address `json:"member"`
}

type typedLeg struct {
	From      crypto.Address `json:"from"`
	To        crypto.Address `json:"to"`
	Asset     crypto.Address `json:"asset"`
	Amount    ledger.Amount  `json:"amount"`
	Reference string         `json:"reference"`
}

// ParseTypedData reconstructs a body from the JSON typed data that a wallet displays.
func ParseTypedData(data []byte) (b ledger.Body, err error) {
	var doc struct {
		PrimaryType string          `json:"primaryType"`
		Message     json.RawMessage `json:"message"`
	}
	if err := json.Unmarshal(data, &doc); err != nil {
		return b, err
	}
	var m typedMessage
	if err := json.Unmarshal(doc.Message, &m); err != nil {
		return b, err
	}
	b.Sender, b.Memo = m.Sender, m.Memo
	nonce, err := strconv.ParseUint(m.Nonce, 10, 64)
	if err != nil {
		return b, err
	}
	until, err := strconv.ParseUint(m.ValidUntil, 10, 64)
	if err != nil {
		return b, err
	}
	b.Nonce, b.ValidUntil = ledger.Nonce(nonce), ledger.UnixTime(until)
	if b.Op, err = m.operation(doc.PrimaryType); b.Op == nil && err == nil {
		b.Op, err = parseTypedGovernance(doc.PrimaryType, doc.Message)
	}
	return b, err
}

func (m *typedMessage) operation(primary string) (ledger.Operation, error) {
	switch primary {
	case "Transfer":
		return &ledger.Transfer{Legs: m.legs()}, nil
	case "CreateAsset":
		return &ledger.CreateAsset{Symbol: m.Symbol, Name: m.Name, Decimals: m.Decimals, Cap: m.Cap, Flags: m.Flags}, nil
	case "CreateDeposit":
		return &ledger.CreateDeposit{Symbol: m.Symbol, Name: m.Name, ReserveAsset: m.ReserveAsset, Member: m.Member}, nil
	case "ChooseDeposit":
		return &ledger.ChooseDeposit{Asset: m.Asset}, nil
	case "Issue":
		return &ledger.Issue{Asset: m.Asset, To: m.To, Amount: m.Amount, Reference: m.Reference}, nil
	case "Redeem":
		return &ledger.Redeem{Asset: m.Asset, From: m.From, Amount: m.Amount, Reference: m.Reference}, nil
	case "PauseAsset":
		return &ledger.PauseAsset{Asset: m.Asset}, nil
	case "ResumeAsset":
		return &ledger.ResumeAsset{Asset: m.Asset}, nil
	case "SetKeys":
		threshold, err := strconv.ParseUint(m.Threshold, 10, 64)
		return &ledger.SetKeys{Threshold: threshold, Keys: append([]ledger.Key(nil), m.Keys...)}, err
	case "AdmitAccount":
		return &ledger.AdmitAccount{Account: m.Account}, nil
	case "FreezeAccount":
		return &ledger.FreezeAccount{Account: m.Account, Reference: m.Reference}, nil
	case "UnfreezeAccount":
		return &ledger.UnfreezeAccount{Account: m.Account, Reference: m.Reference}, nil
	case "CloseAccount":
		return &ledger.CloseAccount{Account: m.Account}, nil
	case "CreateHold":
		h, err := typedHold{m.From, m.To, m.Arbiter, m.Asset, m.Amount, m.Expiry, m.Reference}.hold()
		return (*ledger.CreateHold)(&h), err
	case "CaptureHold":
		return &ledger.CaptureHold{Hold: m.Hold, Amount: m.Amount, Reference: m.Reference}, nil
	case "ReleaseHold":
		return &ledger.ReleaseHold{Hold: m.Hold}, nil
	case "Settle":
		return m.settle()
	}
	if op := m.regulated(primary); op != nil {
		return op, nil
	}
	return m.allowance(primary) // parseTypedGovernance handles the rest
}

func (m *typedMessage) legs() (legs []ledger.Leg) {
	for _, l := range m.Legs {
		legs = append(legs, ledger.Leg(l))
	}
	return legs
}
