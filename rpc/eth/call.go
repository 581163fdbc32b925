package eth

import (
	"bytes"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"reflect"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// Call is the transaction parameter of eth_call and eth_estimateGas. Gas and
// fees are dropped, because they have no effect.
type Call struct {
	From  common.Address
	To    *common.Address // nil means contract creation
	Value *uint256.Int
	Data  []byte

	binding *apikey.Binding // of the caller's key; nil if the key is unbound
}

// ParseCall parses a transaction object. Like go-ethereum, it ignores unknown
// fields. It rejects fields that describe a transaction that the ledger does
// not support. Its error messages have no subject, so the caller must prepend one, such as "the call".
func ParseCall(raw []byte, chainID uint64) (*Call, error) {
	var given struct {
		From     *json.RawMessage `json:"from"`
		To       *json.RawMessage `json:"to"`
		Value    *json.RawMessage `json:"value"`
		Data     *hexutil.Bytes   `json:"data"`
		Input    *hexutil.Bytes   `json:"input"`
		ChainID  *hexutil.Big     `json:"chainId"`
		Blobs    jsonList         `json:"blobVersionedHashes"`
		SetCode  jsonList         `json:"authorizationList"`
		GasPrice *hexutil.Big     `json:"gasPrice"`
		FeeCap   *hexutil.Big     `json:"maxFeePerGas"`
		Tip      *hexutil.Big     `json:"maxPriorityFeePerGas"`
	}
	if len(raw) == 0 || raw[0] != '{' {
		return nil, errors.New("is not an object")
	}
	if err := jsonv2.Unmarshal(raw, &given, locatingErrors); err != nil {
		return nil, fmt.Errorf("cannot be read: %s", describeField(err))
	}
	switch {
	case given.Data != nil && given.Input != nil && !bytes.Equal(*given.Data, *given.Input):
		return nil, errors.New("has different values for data and input")
	case given.ChainID != nil && (!given.ChainID.ToInt().IsUint64() || given.ChainID.ToInt().Uint64() != chainID):
		return nil, fmt.Errorf("is for chain %s, but this is chain %d", given.ChainID.ToInt(), chainID)
	case jsonfile.Count(given.Blobs) > 0 || jsonfile.Count(given.SetCode) > 0:
		return nil, errors.New("has blobs or authorizations, which this ledger does not support")
	case given.GasPrice != nil && (given.FeeCap != nil || given.Tip != nil):
		return nil, errors.New("has both gasPrice and maxFeePerGas or maxPriorityFeePerGas")
	}
	c := &Call{Value: new(uint256.Int)}
	if given.Input != nil {
		c.Data = *given.Input
	} else if given.Data != nil {
		c.Data = *given.Data
	}
	return c, c.parse(given.From, given.To, given.Value)
}

func (c *Call) parse(from, to, value *json.RawMessage) (err error) {
	if from != nil {
		if c.From, err = ParseAddress(*from); err != nil {
			return fmt.Errorf("has a sender that %w", err)
		}
	}
	if to != nil {
		a, err := ParseAddress(*to)
		if err != nil {
			return fmt.Errorf("has a recipient that %w", err)
		}
		c.To = &a
	}
	if value == nil {
		return nil
	}
	var v hexutil.U256
	if err := json.Unmarshal(*value, &v); err != nil {
		return errors.New("has a value that is not a number below 2^256 in hex without leading zeros")
	}
	*c.Value = uint256.Int(v)
	return nil
}

// locatingErrors makes json/v2 accept what encoding/json accepts. Unlike that package, it reports the position of an
// error from a type's own UnmarshalJSON.
var locatingErrors = jsonv2.JoinOptions(json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false))

// describeField names the field that caused a decoding error, and its expected form.
func describeField(err error) string {
	wrong, ok := errors.AsType[*jsonv2.SemanticError](err)
	if !ok {
		return "it is not valid JSON"
	}
	form := "a 0x-prefixed hex number below 2^256 without leading zeros"
	switch wrong.GoType {
	case reflect.TypeFor[hexutil.Bytes]():
		form = "0x-prefixed hex with an even number of digits"
	case reflect.TypeFor[jsonList]():
		form = "an array"
	}
	return fmt.Sprintf("field %q is not %s", wrong.JSONPointer.LastToken(), form)
}
