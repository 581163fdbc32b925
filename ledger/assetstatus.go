package ledger

import "github.com/tallystick/tallystick/crypto"

// assetSteps lists every transition of an asset's status. The issuer and the members
// pause an asset independently, and each can lift only its own pause. Retirement is
// permanent, but the members can still pause a retired asset.
var assetSteps = [...]struct {
	by       EventType
	from, to AssetStatus
}{
	{EventAssetPaused, AssetActive, AssetPaused},
	{EventAssetPaused, AssetPausedByNetwork, AssetPausedByBoth},
	{EventAssetResumed, AssetPaused, AssetActive},
	{EventAssetResumed, AssetPausedByBoth, AssetPausedByNetwork},
	{EventAssetRetired, AssetActive, AssetRetired},
	{EventAssetPausedByNetwork, AssetActive, AssetPausedByNetwork},
	{EventAssetPausedByNetwork, AssetPaused, AssetPausedByBoth},
	{EventAssetPausedByNetwork, AssetRetired, AssetRetiredAndPaused},
	{EventAssetResumedByNetwork, AssetPausedByNetwork, AssetActive},
	{EventAssetResumedByNetwork, AssetPausedByBoth, AssetPaused},
	{EventAssetResumedByNetwork, AssetRetiredAndPaused, AssetRetired},
}

// After returns the status that an asset in status s has after an event of type e. ok is false if that event
// cannot occur in status s.
func (s AssetStatus) After(e EventType) (next AssetStatus, ok bool) {
	for _, step := range assetSteps {
		if step.by == e && step.from == s {
			return step.to, true
		}
	}
	return s, false
}

// paused reports whether the issuer or the members have paused the asset.
func (s AssetStatus) paused() bool { return s == AssetPaused || s.pausedByNetwork() }

// pausedByNetwork reports whether the members have paused the asset, which also blocks
// clawback.
func (s AssetStatus) pausedByNetwork() bool {
	return s == AssetPausedByNetwork || s == AssetPausedByBoth || s == AssetRetiredAndPaused
}

// Retired reports whether the asset can only be redeemed and clawed back.
func (s AssetStatus) Retired() bool { return s == AssetRetired || s == AssetRetiredAndPaused }

// moving checks that the asset exists and is neither retired nor paused.
func (s *state) moving(asset crypto.Address) Code {
	c := s.asset(asset)
	if !c.present {
		return CodeUnknownAsset
	}
	return c.value.Status.moves()
}

// moves checks that an asset with this status can be moved or issued.
func (s AssetStatus) moves() Code {
	switch {
	case s.Retired():
		return CodeAssetRetired
	case s.paused():
		return CodeAssetPaused
	}
	return Applied
}

// apply checks, in order, that the asset exists, that the sender is its issuer, and that the asset
// is neither retired nor already paused by the issuer.
func (o *PauseAsset) apply(s *state, b *Body) Code {
	return s.stepByIssuer(o.Asset, b.Sender, EventAssetPaused, CodeAssetPaused)
}

// apply checks, in order, that the asset exists, that the sender is its issuer, and that the asset
// is not retired and is paused by the issuer.
func (o *ResumeAsset) apply(s *state, b *Body) Code {
	return s.stepByIssuer(o.Asset, b.Sender, EventAssetResumed, CodeAssetNotPaused)
}

func (s *state) stepByIssuer(asset, sender crypto.Address, e EventType, already Code) Code {
	c, code := s.issued(asset, sender)
	if code != Applied {
		return code
	}
	if c.value.Status.Retired() {
		return CodeAssetRetired
	}
	return s.step(c, e, already)
}

func (s *state) stepByNetwork(asset crypto.Address, e EventType, already Code) Code {
	c := s.asset(asset)
	if !c.present {
		return CodeUnknownAsset
	}
	return s.step(c, e, already)
}

// step changes an asset's status. If the current status does not allow the change, step returns the code in the
// `already` argument.
func (s *state) step(c *cell[crypto.Address, Asset], e EventType, already Code) Code {
	next, ok := c.value.Status.After(e)
	if !ok {
		return already
	}
	s.assetTable.edit(c).Status = next
	s.emit(Event{Type: e, Asset: c.id})
	return Applied
}
