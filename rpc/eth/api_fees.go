package eth

import (
	"github.com/ethereum/go-ethereum/common/hexutil"
)

// No fees are charged. docs/internals/decisions/0019-ethereum-json-rpc.md explains why the base fee is reported as zero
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

// feeHistory returns the history of count blocks. Gas does not limit blocks,
// so every gasUsedRatio is 0.
func (a *API) feeHistory(count uint64, newest BlockID, percentiles []float64) (*FeeHistory, error) {
	last, err := a.needHeight(newest)
	if err != nil {
		return nil, err
	}
	count = min(count, maxFeeHistory, uint64(last)+1)
	h := &FeeHistory{BaseFeePerGas: []hexutil.Uint64{}, GasUsedRatio: make([]float64, count)}
	if count == 0 {
		return h, nil
	}
	h.OldestBlock = hexutil.Uint64(uint64(last) + 1 - count)
	h.BaseFeePerGas = make([]hexutil.Uint64, count+1)
	if len(percentiles) > 0 {
		h.Reward = make([][]hexutil.Uint64, count)
		for i := range h.Reward {
			h.Reward[i] = make([]hexutil.Uint64, len(percentiles))
		}
	}
	return h, nil
}
