package comet

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/comet/amend"
	"github.com/tallystick/tallystick/node/comet/chaindb"
)

// reliances is the index of our code's dependencies on CometBFT's internals. Each row quotes the source
// that the code relies on. White space is ignored, and "…" stands for any text. Where the behaviour is
// cheap to provoke, the package of the dependent code also tests it.
//
// If a row fails after an upgrade, read the new source and check the dependent code before updating the row.
var reliances = []struct{ dependent, file, snippet string }{
	// Database records.
	{"chaindb.BlockDB", "node/setup.go", `DBContext{ID: ` + strconv.Quote(chaindb.BlockDB)},
	{"chaindb.StateDB", "node/setup.go", `DBContext{ID: ` + strconv.Quote(chaindb.StateDB)},
	{"chaindb.EvidenceDB", "node/setup.go", `DBContext{ID: ` + strconv.Quote(chaindb.EvidenceDB)},
	{"chaindb.headerKey", "store/store.go", `"H:%v"`},
	{"chaindb.txReader", "proto/tendermint/types/block.proto", `Header header = 1 … Data data = 2`},
	{"chaindb.txReader", "proto/tendermint/types/types.proto", `repeated bytes txs = 1;`},
	{"chaindb.commitKey", "store/store.go", `"C:%v"`},
	{"chaindb.seenCommitKey", "store/store.go", `"SC:%v"`},
	{"chaindb.stateKey", "state/state.go", `stateKey = []byte("stateKey")`},
	{"chaindb.isPerBlock", "store/store.go", `func (bs *BlockStore) saveBlockToBatch( … batch.Set(calcSeenCommitKey(height), seenCommitBytes)`},
	{"comet.handshakeUpTo", "consensus/replay.go", `storeBlockHeight := h.store.Height() … return h.replayBlocks(ctx, state, proxyApp, appBlockHeight, storeBlockHeight, false)`},
	{"chaindb.validatorsKey", "state/store.go", `"validatorsKey:%v"`},
	{"chaindb.paramsKey", "state/store.go", `"consensusParamsKey:%v"`},
	{"chaindb.resultsKey", "state/store.go", `"abciResponsesKey:%v"`},
	{"chaindb.lastResultsKey", "state/store.go", `"lastABCIResponseKey"`},
	{"chaindb.validatorCheckpointInterval", "state/store.go", `valSetCheckpointInterval = 100000 )`},
	{"chaindb.LoadValidatorsFast", "state/store.go", `func (store dbStore) LoadValidatorsFast(height int64) (*types.ValidatorSet, error)`},
	{"chaindb.FirstHeader", "store/store.go",
		`func (bs *BlockStore) LoadBlockMeta(height int64) *types.BlockMeta { pbbm := new(cmtproto.BlockMeta) bz, err := bs.db.Get(`},
	{"chaindb.OnDatabaseFailure", "store/store.go", `bs.db.Get(calcBlockMetaKey(height)) if err != nil { panic(err) }`},
	{"chaindb.gossipCreator", "consensus/reactor.go",
		`func (conR *Reactor) AddPeer( … go conR.gossipDataRoutine(peer, peerState) go conR.gossipVotesRoutine(peer, peerState) go conR.queryMaj23Routine(`},
	{"comet.Engine.StoredGenesis", "node/setup.go", `genDoc, err := loadGenesisDoc(stateDB) if err != nil { genDoc, err = genesisDocProvider()`},
	{"chainproof.Proof.Bootstrap", "store/store.go", `if bs.base == 0 { bs.base = block.Height }`},
	{"chainproof.Proof.Bootstrap", "state/store.go", `func (store dbStore) Bootstrap( … saveValidatorsInfo(height+1, height+1, state.NextValidators`},
	{"chainproof.advance", "types/validator_set.go",
		`diffMax := PriorityWindowSizeFactor * vals.TotalVotingPower() vals.RescalePriorities(diffMax) vals.shiftByAvgProposerPriority()`},
	{"chainproof.trustedSet.withNeededVotes", "types/validator_set.go", `sort.Sort(ValidatorsByVotingPower(vals.Validators))`},
	{"backupcheck.Blocks", "consensus/replay.go", `case storeBlockHeight > stateBlockHeight+1:`},
	{"headers.Reactor.Fetch", "evidence/verify.go", `evpool.blockStore.LoadBlockMeta(evidence.Height()) … evpool.stateDB.LoadValidators(evidence.Height())`},

	// The handshake.
	{"comet.Release", "node/node.go",
		`func (n *Node) OnStart() … if n.config.RPC.ListenAddress != "" { … func makeNodeInfo( … RPCAddress: config.RPC.ListenAddress,`},

	// Errors, logs and metrics.
	{"comet.blockEvents", "node/setup.go", `if allIndexersDisabled { return nil, txIndexer, blockIndexer, nil }`},
	{"comet.classifyHandshakeError", "node/setup.go", `"error during handshake: %v", err`},
	{"comet.classifyHandshakeError", "state/errors.go", textAppAhead + ` … ` + textAppTooOld},
	{"comet.classifyHandshakeError", "state/store.go", textNoResults + ` … ` + textOldResults},
	{"chaindb.IsMissing", "state/store.go", `couldn't find validators at height`},
	{"comet.panicAdvice", "state/validation.go", textFutureBlock},
	{"comet.contradictsGenesis", "state/validation.go", textWrongHeader + `AppHash`},
	{"comet.contradictsGenesis", "state/validation.go", textNotGenesisTime},
	{"comet.Engine.hasLocalCause", "consensus/state.go", textWALFailed},
	{"comet.Engine.Wait", "consensus/state.go", `close(cs.done) } defer func() { if r := recover(); … onExit(cs) } }()`},
	{"comet.Logger.With", "node/node.go", `logger.With("module", "p2p")`},
	{"comet.Logger.Reported", "consensus/state.go", `failed signing proposal", "height", height, "round", round, "err", err)`},
	{"comet.Engine.metricsIn", "p2p/metrics.gen.go", `prometheus.NewCounterFrom(`},
	{"comet.byteCounter", "p2p/peer.go",
		`PeerSendBytesTotal.With(labels...).Add( … MessageSendBytesTotal.With( … PeerReceiveBytesTotal.With(labels...).Add( … MessageReceiveBytesTotal.With(`},

	// The WAL and signing.
	{"wal.Files, wal.Trim", "libs/autofile/group.go", `fmt.Sprintf("%v.%03d", headPath, index)`},
	{"signer.Signer.syncWALDir", "libs/autofile/group.go", `g.Head.Sync() … os.Rename(headPath, indexPath)`},
	{"wal.Scan", "consensus/replay.go", `crc32.MakeTable(crc32.Castagnoli)`},
	{"wal.Scan", "consensus/wal.go", `Format: 4 bytes CRC sum + 4 bytes length + arbitrary-length value`},
	{"wal.maxPayloadBytes", "consensus/wal.go", `maxMsgSizeBytes = maxMsgSize + 24`},
	{"wal.Trimmed", "consensus/wal.go", `size == 0 { if err := wal.WriteSync(EndHeightMessage{0})`},
	{"wal.Replay", "consensus/wal.go", `walMsg, err := WALFromProto(res.Msg)`},
	{"signer.Signer.readLoggedLock", "libs/autofile/group.go", `index := gInfo.MinIndex + i … os.Remove(pathToRemove)`},
	{"wal.EnsureEndHeight", "consensus/state.go", `cs.blockStore.SaveBlock( … endMsg := EndHeightMessage{height} if err := cs.wal.WriteSync(endMsg)`},
	{"signer.ownRecords, wal.ownVote", "consensus/state.go", `cs.sendInternalMessage(msgInfo{&VoteMessage{vote}, ""})`},
	{"signer.Signer.ReadWAL", "consensus/state.go", `case mi = <-cs.internalMsgQueue: … cs.writeInternalMsgToWAL(mi) … cs.handleMsg(mi) case ti :=`},
	{"signer.Signer.ReadWAL", "consensus/state.go",
		`case *VoteMessage, *ProposalMessage: // Signed messages must hit disk before processing. if err := cs.wal.WriteSync(mi)`},
	{"comet.Engine.installBlockSync", "consensus/reactor.go",
		`if skipWAL { conR.conS.doWALCatchup = false } // start the consensus protocol err := conR.conS.Start()`},
	{"signer.StepProposal and the other steps", "privval/file.go", `stepPropose int8 = 1 stepPrevote int8 = 2 stepPrecommit int8 = 3`},
	{"remotesigner.writeRecord", "privval/file.go",
		`func (lss *FilePVLastSignState) Save() { … WriteFileAtomic(outFile, jsonBytes, 0o600) if err != nil { panic(err) }`},
	{"signer.Signer.Retry, comet.Logger.Reported", "consensus/state.go",
		`"failed signing vote", "height", cs.Height, "round", cs.Round, "vote", vote, "err", err) return }`},
	{"signer.votesIn", "types/vote_set.go", `GetByIndex(valIndex int32) *Vote { if voteSet == nil { return nil } voteSet.mtx.Lock()`},
	{"signer.votesIn", "types/vote_set.go", `Size() int { if voteSet == nil { return 0 }`},
	{"fork.leadingHeader", "proto/tendermint/types/block.proto", `Header header = 1`},

	// Reactors and peers.
	{"comet.New", "node/node.go", `ConsensusState: n.consensusState,`},
	{"comet.BlockSyncReactor", "node/setup.go", `sw.AddReactor(` + strconv.Quote(BlockSyncReactor)},
	{"comet.ConsensusReactor", "node/setup.go", `sw.AddReactor(` + strconv.Quote(ConsensusReactor)},
	{"comet.EvidenceReactor", "node/setup.go", `sw.AddReactor(` + strconv.Quote(EvidenceReactor)},
	{"comet.MempoolReactor", "node/setup.go", `sw.AddReactor(` + strconv.Quote(MempoolReactor)},
	{"comet.SnapshotReactor", "node/setup.go", `sw.AddReactor(` + strconv.Quote(SnapshotReactor)},
	{"comet.Engine.SetReactor", "node/node.go", `n.sw.RemoveReactor(name, existingReactor) } n.sw.AddReactor(name, reactor) … mp.AddChannel(chDesc.ID)`},
	{"relay.Reactor.AddPeer, backend.peerOf", "consensus/reactor.go", `peer.Set(types.PeerStateKey, peerState)`},
	{"relay.session", "consensus/reactor.go",
		`go conR.gossipDataRoutine(peer, peerState) go conR.gossipVotesRoutine(peer, peerState) go conR.queryMaj23Routine(peer, peerState)
		… gossipDataRoutine( … !peer.IsRunning() … gossipVotesRoutine( … !peer.IsRunning() … queryMaj23Routine( … !peer.IsRunning()`},
	{"relay.recipient", "consensus/reactor.go", `peerState := NewPeerState(peer) … if ps.SendPartSetHasPart(part, prs) || continueLoop {
		… func (ps *PeerState) SendPartSetHasPart( … if ps.peer.Send( … Height: prs.Height, … }) { ps.SetHasProposalBlockPart(`},
	{"relay.link.recordAcknowledgement", "consensus/reactor.go", `func (m *NewValidBlockMessage) ValidateBasic() error { …
		if err := m.BlockParts.ValidateBasic(); err != nil { … if m.BlockParts.Size() == 0 {`},
	{"relay.Reactor.PartAdded", "consensus/reactor.go", `case *NewValidBlockMessage: ps.ApplyNewValidBlockMessage(msg) case
		… if ps.PRS.Round != msg.Round && !msg.IsCommit { return }
		ps.PRS.ProposalBlockPartSetHeader = msg.BlockPartSetHeader ps.PRS.ProposalBlockParts = msg.BlockParts }`},
	{"relay.broadcaster", "consensus/reactor.go", `conR.Switch.BroadcastAsync(p2p.Envelope{ ChannelID: StateChannel, Message: nrsMsg,
		… msg := &cmtcons.HasVote{ … conR.Switch.TryBroadcast(`},
	{"reactor.HasChannel, backend.peerOf", "p2p/transport.go", `peerNodeInfo, err := DefaultNodeInfoFromToProto(`},
	{"peers.Filter", "p2p/switch.go", `range sw.peerFilters … addPeer(p Peer) error { if err := sw.filterPeer(p); err != nil { return err }`},
	{"peers.restrictor", "p2p/switch.go", `p = reactor.InitPeer(p) … sw.peers.Add(p) … reactor.AddPeer(p)`},
	{"peers.releasedAfter", "p2p/conn/connection.go", `defaultSendTimeout = 10 * time.Second`},
	{"fork.Gate, screen.Screen.Evidence", "p2p/peer.go", `if f, ok := reactor.(MsgBytesFilter); ok { if err := f.FilterMsgBytes(chID, p, msgBytes)`},
	{"fork.connectionOf, gossip, keepalive", "p2p/switch.go", `p = reactor.InitPeer(p) … err := p.Start() … reactor.AddPeer(p)`},
	{"fork.connection.notePrecommit", "consensus/reactor.go", `prs.Height <= rs.Height-2 … conS.blockStore.LoadBlockCommit(prs.Height)`},
	{"fork.connection.announce", "consensus/reactor.go", `if !conR.WaitSync() { conR.sendNewRoundStepMessage(peer) }`},
	{"the messages of gossip, signer and fork", "p2p/peer.go", `msg := proto.Clone(mt) err := proto.Unmarshal(msgBytes, msg)`},
	{"retention.Record", "blocksync/reactor.go",
		`AddPeer(peer p2p.Peer) { peer.Send(p2p.Envelope{ ChannelID: BlocksyncChannel, Message: &bcproto.StatusResponse{`},
	{"retention.Refresh", "blocksync/reactor.go", `case *bcproto.StatusRequest: … &bcproto.StatusResponse{`},
	{"keepalive.Reactor.reconcile", "p2p/peer_set.go", `func (ps *PeerSet) Remove( … item, ok := ps.lookup[peer.ID()]`},
	{"keepalive.maxIdleChecksJoining", "p2p/conn/connection.go", `defaultPingInterval = 60 * time.Second`},
	{"statesync.maxOfferBytes", "statesync/messages.go", `snapshotMsgSize = int(4e6)`},
	{"statesync.maxChunkBytes", "statesync/messages.go", `chunkMsgSize = int(16e6)`},

	// Validation of peer messages.
	{"screen.Screen.Admits", "consensus/state.go", `case mi = <-cs.peerMsgQueue: … cs.wal.Write(mi) … cs.handleMsg(mi)`},
	{"screen.dataChannel", "consensus/reactor.go", `DataChannel = byte(0x21)`},
	{"screen.Screen.Client", "consensus/state.go",
		`cs.blockExec.ValidateBlock(cs.state, cs.ProposalBlock) … cs.blockExec.ProcessProposal(cs.ProposalBlock, cs.state)`},
	{"screen.Screen.checkLastCommit", "state/execution.go", `if !lastValidated.HashesTo(block.Hash()) || block.Height != expectedHeight {`},
	{"screen.Screen.EvidenceDB", "evidence/pool.go",
		`baseKeyPending = byte(0x01) … if err := evpool.addPendingEvidence(ev); err != nil { return fmt.Errorf("can't add evidence to pending list: %w", err) }
		… evpool.logger.Error("Can't add evidence to pending list", "err", err, "ev", ev) } … key := keyPending(ev) err = evpool.evidenceStore.Set(key, evBytes)`},
	{"screen.Screen.Evidence", "evidence/reactor.go", `case nil: default: // continue to the next piece of evidence … return []types.Evidence{ev} }`},
	{"screen.committedKey", "evidence/pool.go",
		`baseKeyCommitted = byte(0x00) … gogotypes.Int64Value{Value: ev.Height()} … "%0.16X" … "%s/%X", bE(evidence.Height()), evidence.Hash()`},
	{"screen.evidencePool.Update", "evidence/pool.go", `evpool.processConsensusBuffer(state) … evpool.markEvidenceAsCommitted(ev)
		… if evpool.isPending(ev) { evpool.removePendingEvidence(ev) … evpool.removeEvidenceFromList(blockEvidenceMap)`},
	{"screen.evidencePool.CheckEvidence", "consensus/state.go", `ValidateBlock(cs.state, cs.ProposalBlock) … ValidateBlock(cs.state, cs.ProposalBlock)
		… block, blockParts := cs.ProposalBlock, cs.ProposalBlockParts … ValidateBlock(cs.state, block)`},
	{"screen.Screen.checkFutureTime", "consensus/state.go", `minVoteTime = cs.ProposalBlock.Time.Add(timeIota) } if now.After(minVoteTime) { return now }`},
	{"screen.Screen.charge", "types/part_set.go", `if len(part.Bytes) > int(BlockPartSizeBytes) { return ErrPartTooBig }`},
	{"comet.newScreen", "node/node.go", `blockStore, stateDB, err := initDBs(config, dbProvider) … createEvidenceReactor(config, dbProvider,`},

	// Hooks into CometBFT's consensus state machine (package amend).
	{"amend.privateField", "consensus/state.go", `privValidator types.PrivValidator … blockExec *sm.BlockExecutor … mtx cmtsync.RWMutex … state sm.State
		… privValidatorPubKey crypto.PubKey … decideProposal func(height int64, round int32) doPrevote func(height int64, round int32) … evsw cmtevents.EventSwitch`},
	{"amend.eventHook", "consensus/state.go", `cs.evsw.FireEvent(types.EventNewRoundStep, cs.RoundState) … cs.Votes.AddVote(vote, peerID, extEnabled)
		… cs.evsw.FireEvent(types.EventVote, vote) switch vote.Type {`},
	{"amend.tickerHook", "consensus/state.go", `cs.loadWalFile() … cs.timeoutTicker.Start() … cs.catchupReplay(cs.Height)
		… cs.scheduleTimeout(cs.config.Propose(round), height, round, cstypes.RoundStepPropose) … if cs.isProposer(address) {`},
	{"amend.replayHook", "consensus/replay.go",
		`cs.wal.SearchForEndHeight(csHeight, … gr, found, err = cs.wal.SearchForEndHeight(endHeight, … dec := WALDecoder{rd: gr}`},
	{"amend.Signed.records", "consensus/state.go", `case cstypes.RoundStepNewRound: cs.enterPropose(ti.Height, ti.Round)`},
	{"amend.laterRounds, relay.Reactor.maySkip", "consensus/types/height_vote_set.go",
		`if rndz := hvs.peerCatchupRounds[peerID]; len(rndz) < 2 { hvs.addRound(vote.Round)`},
	{"amend.logHook", "consensus/state.go", `if r := recover(); r != nil { cs.Logger.Error("` + amend.TextPanic + `", "err", r,`},
	{"amend.Consensus.EndAfterPanic, comet.Engine.guardReplay", "consensus/state.go",
		`wal WAL … done chan struct{} … err := cs.` + replayFunction + `(cs.Height) … go cs.receiveRoutine(0)`},
	{"amend.logHook", "consensus/state.go", `added, err = cs.tryAddVote( … "failed to process message", … "err", err,
		… cs.Logger.Info("failed attempting to add vote", "err", err) return added, ErrAddingVote`},
	{"amend.Consensus.restoreLock", "types/vote_set.go", `if conflicting != nil && !votesByBlock.peerMaj23 {`},
	{"amend.Consensus.keepDecision", "consensus/state.go",
		`if cs.Height != height || round < cs.Round || (cs.Round == round && cs.Step != cstypes.RoundStepNewHeight) {`},
	{"amend.timeouts.adjust", "consensus/state.go",
		`cs.Validators = validators … cs.scheduleTimeout(cs.config.Propose(round), height, round, cstypes.RoundStepPropose)
		… cs.scheduleTimeout(cs.config.Precommit(round), height, round, cstypes.RoundStepPrecommitWait)`},
	{"amend.Consensus.stepEntered", "consensus/state.go", `if ti.Height != rs.Height || ti.Round < rs.Round || (ti.Round == rs.Round && ti.Step < rs.Step) {`},
	{"amend.Consensus.queueRecorded", "consensus/ticker.go", `if newti.Round < ti.Round { continue … if ti.Step > 0 && newti.Step <= ti.Step { continue`},
	{"signer.mayHaveClaims", "types/vote_set.go", `json:"peer_maj_23s"`},
	{"signer.externalError", "privval/retry_signer_client.go", `err = sc.next.SignVote(chainID, vote) … if _, ok := err.(*RemoteSignerError); ok { return err }`},
	{"amend.RequireSync", "consensus/reactor.go", `waitSync atomic.Bool … if !conR.WaitSync() { err := conR.conS.Start()`},
	{"amend.partHook", "consensus/state.go", `added, err = cs.ProposalBlockParts.AddPart(part) … return added, err }
		cs.metrics.BlockGossipPartsReceived.With("matches_current", "true").Add(1) … if added && cs.ProposalBlockParts.IsComplete() { bz, err := io.ReadAll(`},
	{"amend.Consensus.fetchDecidedBlock", "consensus/state.go",
		`if !cs.ProposalBlock.HashesTo(blockID.Hash) { if !cs.ProposalBlockParts.HasHeader(blockID.PartSetHeader) { … cs.evsw.FireEvent(types.EventValidBlock,`},
	{"amend.Consensus.releaseLock", "consensus/state.go", `case cs.Round < vote.Round && prevotes.HasTwoThirdsAny(): … cs.enterNewRound(height, vote.Round)`},
	{"amend.Consensus.chooseProposal", "consensus/state.go",
		`cs.ValidRound = -1 cs.ValidBlock = nil … if cs.ValidBlock != nil { // If there is valid block, choose that.
		block, blockParts = cs.ValidBlock, cs.ValidBlockParts } else { … cs.metrics.ProposalCreateCount.Add(1) … types.NewProposal(height, round, cs.ValidRound, propBlockID)
		… lastExtCommit, proposerAddr) if err != nil { panic(err) } … (cs.ValidRound < cs.Round) { … (cs.ValidRound < vote.Round) &&`},

	// Block time.
	{"comet.Engine.legacyMedianBlock", "types/vote_set.go", `HasTwoThirdsMajority() bool { if voteSet == nil { return false }`},
	{"comet.Engine.buildBlock", "state/execution.go", `maxBytes = int64(types.MaxBlockSizeBytes) … PendingEvidence(state.ConsensusParams.Evidence.MaxBytes)
		… types.MaxDataBytes(maxBytes, evSize, state.Validators.Size()) … return state.MakeBlock(height, txl, commit, evidence, proposerAddr) … blockExec.store.Save(state)`},
	{"comet.medianTime", "state/state.go", `ts, err := MedianTime(lastCommit, state.LastValidators)`},
	{"blocksync, audit and recovery, for blocks before protocol 4", "state/validation.go", `if !block.Time.Equal(medianTime) {
		… MedianTimeLegacy(block.LastCommit, state.LastValidators) … if !block.Time.Equal(legacyTime) {`},

	// Block sync.
	{"comet.Engine.installBlockSync, comet.Engine.newExecutor", "node/node.go",
		`enableBlockSync = !onlyValidatorIsUs(state, localAddr) && !stateSync … consensusWaitForSync = stateSync || (enableBlockSync &&
		… sm.NewBlockExecutor( stateStore, logger.With("module", "state"), proxyApp.Consensus(), mempool, evidencePool, blockStore,
		sm.BlockExecutorWithMetrics(smMetrics), sm.BlockExecutorWithBlockTimeTolerance(config.Consensus.BlockTimeTolerance), )`},
	{"blocksync.Reactor.allow", "p2p/switch.go", `for _, chDesc := range reactor.GetChannels() { … sw.chDescs = append(sw.chDescs, chDesc)`},
	{"blocksync.Reactor.allow", "p2p/conn/connection.go", `for _, desc := range chDescs { channel := newChannel(mconn, *desc)`},
	{"blocksync.queuedTasks", "blocksync/pool.go", `maxPendingRequestsPerPeer = 20 `},
	{"comet.panicAdvice", "consensus/state_ingest.go", textIngestWALFailed},
	{"comet.ingester.Ingest, blocksync.Reactor.StopFetching", "consensus/state_ingest.go", `defer close(ch) … select { case <-cs.Quit():`},
	{"blocksync.run.moveOn", "consensus/state_ingest.go", `cs.LastCommit = commitVoteSet cs.CommitTime = cmttime.Now() cs.newStep()`},
	{"blocksync.run.moveOn", "consensus/reactor.go", `m.Height == initialHeight && m.LastCommitRound != -1`},
	{"comet.withoutPriorities", "state/execution.go", `lastValSet, err := blockExec.loadValidatorsCached(block.Height - 1) … return BuildLastCommitInfo(`},
	{"blocksync.run.verify", "types/validation.go",
		`func verifyCommitBatch( … validator address mismatch … func verifyCommitSingle( … validator address mismatch`},
	{"comet.snapshotServer", "statesync/reactor.go", `case *ssproto.ChunkRequest: … e.Src.Send(p2p.Envelope{ ChannelID: ChunkChannel,`},

	// The application.
	{"app.client.CheckTxAsync", "abci/client/local_client.go", `app.Callback(req, res) rr := newLocalReqRes(req, res) rr.callbackInvoked = true`},
	{"app.Token", "state/execution.go", `blockExec.mempool.Lock() … blockExec.proxyApp.Commit(`},
	{"app.wireSize", "types/tx.go",
		`func ComputeProtoSizeForTxs(txs []Tx) int64 { data := Data{Txs: txs} pdData := data.ToProto() return int64(pdData.Size())`},
	{"app.ProvedResults", "abci/types/types.go",
		`&ExecTxResult{ Code: response.Code, Data: response.Data, GasWanted: response.GasWanted, GasUsed: response.GasUsed, }`},
	{"app.Application.Info", "consensus/replay.go", `if h.initialState.LastBlockHeight == 0 { h.initialState.Version.Consensus.App = res.AppVersion }`},
	{"app.Application.InitChain", "consensus/replay.go", `if appBlockHeight == 0 { … InitChain(`},
	{"app.Application.ReplayBlock", "state/execution.go", `&abci.RequestFinalizeBlock{ Hash: block.Hash(), NextValidatorsHash: block.NextValidatorsHash,
		ProposerAddress: block.ProposerAddress, Height: block.Height, Time: block.Time,
		DecidedLastCommit: blockExec.buildLastCommitInfo(block, state.InitialHeight),
		Misbehavior: block.Evidence.Evidence.ToABCI(), Txs: block.Txs.ToSliceOfBytes(), })`},
}

func TestCometBFTSourceStillContainsTheCodeThatWeDependOn(t *testing.T) {
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/cometbft/cometbft").Output()
	must(t, err)
	for _, r := range reliances {
		source, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(dir)), r.file))
		if err != nil {
			t.Errorf("%s relies on a missing file: %v", r.dependent, err)
			continue
		}
		rest := withoutSpace(string(source))
		for part := range strings.SplitSeq(r.snippet, "…") {
			var found bool
			if _, rest, found = strings.Cut(rest, withoutSpace(part)); !found {
				t.Errorf("%s relies on %s, which no longer has %#q", r.dependent, r.file, part)
				break
			}
		}
	}
}

func withoutSpace(s string) string { return strings.Join(strings.Fields(s), "") }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
