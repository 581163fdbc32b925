package approvals

import (
	"net/http"
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// bankForm drafts an account's choice of a deposit asset.
func (s *Service) bankForm(w http.ResponseWriter, r *http.Request) error {
	p := s.newPage(r, "bank", "Choose a bank")
	return p.serveForm(w, p.loadAssetChoices, p.postBank)
}

// Deposits returns the deposit assets among Assets.
func (p *page) Deposits() []wire.Asset {
	return slices.DeleteFunc(slices.Clone(p.Assets), func(a wire.Asset) bool { return a.Flags&ledger.FlagDeposit == 0 })
}

func (p *page) postBank(r *http.Request, d draft) (draft, error) {
	account, noAccount := crypto.ParseAddress(p.field("payer"))
	asset := p.findAsset(p.field("asset"))
	if p.loadError != nil {
		return d, p.loadError
	}
	if noAccount != nil || asset == nil || asset.Flags&ledger.FlagDeposit == 0 {
		return d, reject(http.StatusBadRequest, "choose an account, and a bank's deposit asset")
	}
	params, err := p.Node.Params(r.Context())
	if err != nil {
		return d, err
	}
	lifetime := p.ValidFor
	for _, parameter := range params.Parameters {
		if parameter.Name == "maxMultiPartyLifetime" { // half of it, because the ledger's clock can be behind
			lifetime = min(lifetime, time.Duration(parameter.Value)*time.Second/2)
		}
	}
	return p.buildForm(account, &ledger.ChooseDeposit{Asset: asset.Asset}, lifetime)
}
