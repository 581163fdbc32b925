package chaindb

import (
	"bytes"
	"errors"
	"fmt"

	cometdb "github.com/cometbft/cometbft-db"
	cometjson "github.com/cometbft/cometbft/libs/json"
	cmtstate "github.com/cometbft/cometbft/proto/tendermint/state"
	"github.com/cometbft/cometbft/types"
)

// The keys of CometBFT's records in the block database. CometBFT does not export them.
func headerKey(height int64) []byte     { return fmt.Appendf(nil, "H:%d", height) }
func commitKey(height int64) []byte     { return fmt.Appendf(nil, "C:%d", height) }
func seenCommitKey(height int64) []byte { return fmt.Appendf(nil, seenCommitPrefix+"%d", height) }

// The keys of CometBFT's records in the state database.
func validatorsKey(height int64) []byte { return fmt.Appendf(nil, "validatorsKey:%d", height) }
func resultsKey(height int64) []byte    { return fmt.Appendf(nil, resultsPrefix+"%d", height) }
func paramsKey(height int64) []byte     { return fmt.Appendf(nil, "consensusParamsKey:%d", height) }
func genesisKey() []byte                { return []byte("genesisDoc") }
func stateKey() []byte                  { return []byte("stateKey") }
func lastResultsKey() []byte            { return []byte("lastABCIResponseKey") }

const (
	seenCommitPrefix = "SC:"
	resultsPrefix    = "abciResponsesKey:"
	outcomesPrefix   = "outcomesKey:"
)

// outcomesKey returns the key under which DB stores the value of a resultsKey, or nil for any other key.
//
// Release 0.2.0 cannot decode the results that this release stores, and would stop on them after a downgrade. It
// does not see results under this key, so it reads the receipt index or replays the block instead.
// A value under the resultsKey itself was written by an earlier release. DB deletes that value whenever it
// writes the key, so the value is the newer one if both exist.
func outcomesKey(key []byte) []byte {
	if height, ok := bytes.CutPrefix(key, []byte(resultsPrefix)); ok {
		return append([]byte(outcomesPrefix), height...)
	}
	return nil
}

// ValidatorsSince looks up the validator set of the given height in CometBFT's state store, and returns the
// height at which that set last changed. The same set may have been in use even earlier.
func ValidatorsSince(states cometdb.DB, height int64) (int64, error) {
	var info cmtstate.ValidatorsInfo
	err := readRecord(states, validatorsKey(height), &info)
	if err == nil && info.Size() == 0 {
		err = errors.New("the record is missing")
	}
	if err != nil {
		return 0, fmt.Errorf("read the validators of block %d: %w", height, err)
	}
	return info.LastHeightChanged, nil
}

// ParamsSince is like ValidatorsSince for the consensus parameters. It returns 0 if there is no record.
func ParamsSince(states cometdb.DB, height int64) (int64, error) {
	var info cmtstate.ConsensusParamsInfo
	if err := readRecord(states, paramsKey(height), &info); err != nil {
		return 0, fmt.Errorf("read the consensus parameters of block %d: %w", height, err)
	}
	return info.LastHeightChanged, nil
}

// EncodedResults returns the stored ResponseFinalizeBlock of a height, or nothing if it has been deleted.
func EncodedResults(states cometdb.DB, height int64) ([]byte, error) {
	return states.Get(resultsKey(height))
}

// EncodedLastResults returns the separate copy of the latest ResponseFinalizeBlock, from which CometBFT
// rebuilds its state after a crash.
func EncodedLastResults(states cometdb.DB) ([]byte, error) {
	var info cmtstate.ABCIResponsesInfo
	if err := readRecord(states, lastResultsKey(), &info); err != nil {
		return nil, err
	}
	return info.ResponseFinalizeBlock.Marshal()
}

// StoredGenesis returns the genesis document that the chain started from, or nil if it has not started.
func StoredGenesis(states cometdb.DB) (doc *types.GenesisDoc, err error) {
	raw, err := states.Get(genesisKey())
	if len(raw) > 0 {
		err = cometjson.Unmarshal(raw, &doc)
	}
	return doc, err
}

// readRecord decodes the value of a key. A missing key leaves the record empty.
func readRecord(db cometdb.DB, key []byte, record interface{ Unmarshal([]byte) error }) error {
	raw, err := db.Get(key)
	return errors.Join(err, record.Unmarshal(raw))
}
