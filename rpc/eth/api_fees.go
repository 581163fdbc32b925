package eth

import (
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/ledger"
)

// No fees are charged. docs/decisions/0019-ethereum-facade.md explains why the base fee is reported as zero
// instead of omitted.

// FeeHistory is the result of eth_feeHistory.
type FeeHistory struct {
	OldestBlock   hexutil.Uint64     `json:"oldestBlock"`
	BaseFeePerGas []hexutil.Uint64   `json:"baseFeePerGas"` // one more than the number of blocks
	GasUsedRatio  []float64          `json:"gasUsedRatio"`
	Reward        [][]hexutil.Uint64 `json:"reward,omitempty"` // one per block and percentile
}

// maxFeeHistory is the maximum number of blocks in eth_feeHistory, as in
// go-ethereum.
const maxFeeHistory = 1024

func (a *API) feeHistory(count uint64, newest BlockID, percentiles []float64) (*FeeHistory, error) {
	last, err := a.needHeight(newest)
	if err != nil {
		return nil, err
	}
	return newFeeHistory(min(count, maxFeeHistory, uint64(last)+1), last, len(percentiles)), nil
}

// newFeeHistory returns the history of count blocks. Gas does not limit blocks,
// so every gasUsedRatio is 0.
func newFeeHistory(count uint64, last ledger.Height, percentiles int) *FeeHistory {
	h := &FeeHistory{BaseFeePerGas: []hexutil.Uint64{}, GasUsedRatio: make([]float64, count)}
	if count == 0 {
		return h
	}
	h.OldestBlock = hexutil.Uint64(uint64(last) + 1 - count)
	h.BaseFeePerGas = make([]hexutil.Uint64, count+1)
	if percentiles > 0 {
		h.Reward = make([][]hexutil.Uint64, count)
		for i := range h.Reward {
			h.Reward[i] = make([]hexutil.Uint64, percentiles)
		}
	}
	return h
}
