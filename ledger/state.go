package ledger

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
)

// Reader reads committed state as of one height. Nobody changes what it
// answered, neither the caller nor the reader, and records keep views of it. An
// error is a failure of the machine.
type Reader interface {
	// Get answers nil for a key that is absent.
	Get(key []byte) ([]byte, error)
	// Scan visits, ascending, the keys with the prefix that are strictly above
	// after (nil: all of them), with their values, until visit returns false.
	Scan(prefix, after []byte, visit func(key, value []byte) bool) error
}

// balanceID names a balance.
type balanceID struct{ account, asset crypto.Address }

// state is committed state as seen through the effects of the transactions
// applied so far in a block. Effects since the last keep can be undone.
type state struct {
	reader Reader
	err    error // the first failure: see fail
	net    *Network
	params Params
	time   UnixTime

	tables

	height        Height
	again         bool   // who votes, or how many must, has changed: open proposals are to be decided again
	created       uint64 // accounts created so far in the block
	keptCreated   uint64
	keptParams    Params
	events        []Event // of the current transaction; behind them is room for more
	eventCapacity int     // how many events there was room for
	failedStep    int     // index in movements of the step that was refused; read only by Locate
}

// tables has a table for each kind of records.
type tables struct {
	accountTable      table[crypto.Address, Account]
	assetTable        table[crypto.Address, Asset]
	balanceTable      table[balanceID, Balance]
	dueTable          table[dueID, byte]
	holdTable         table[crypto.Address, Hold]
	holderTable       table[holderID, Holder]
	memberTable       table[crypto.Address, Member]
	metadataTable     table[crypto.Address, Metadata]
	symbolTable       table[string, crypto.Address]
	keyOwnerTable     table[ConsensusAddress, crypto.Address]
	memberListTable   table[single, memberList]
	proposalTable     table[ProposalID, Proposal]
	proposalListTable table[single, proposalList]
	protocolTable     table[single, uint64]
	upgradeTable      table[single, Upgrade]
	dueFromTable      table[single, dueID]         // where the search for what is due begins
	happenedTable     table[single, blockHappened] // the events of the last block that had any of its own
	paramsTable       table[single, Params]
}

// emptyTables are those of a state of which nothing is read yet.
var emptyTables = tables{
	accountTable:      newTable(prefixAccount, appendAddress, DecodeAccount, writeAccount),
	assetTable:        newTable(prefixAsset, appendAddress, DecodeAsset, writeRecord),
	balanceTable:      newTable(prefixBalance, appendBalanceID, DecodeBalance, writeBalance),
	dueTable:          newTable(prefixDue, appendDueID, decodeDue, writeDue),
	holdTable:         newTable(prefixHold, appendAddress, DecodeHold, writeRecord),
	memberTable:       newTable(prefixMember, appendAddress, DecodeMember, writeRecord),
	memberListTable:   newTable(KeyMembers, appendNothing, decodeMemberList, writeRecord),
	keyOwnerTable:     newTable(prefixKeyOwner, appendConsensusAddress, decodeAddress, writeAddress),
	paramsTable:       newTable(KeyParams, appendNothing, DecodeParams, writeParams),
	proposalTable:     newTable(prefixProposal, appendProposalID, DecodeProposal, writeRecord),
	proposalListTable: newTable(KeyProposals, appendNothing, decodeProposalList, writeRecord),
	protocolTable:     newTable(KeyProtocol, appendNothing, decodeProtocol, writeProtocol),
	upgradeTable:      newTable(KeyUpgrade, appendNothing, decodeUpgrade, writeRecord),
	symbolTable:       newTable(prefixSymbol, appendSymbol, decodeAddress, writeAddress),
	dueFromTable:      newTable(KeyDueFrom, appendNothing, decodeDueFrom, writeDueFrom),
	happenedTable:     newTable(KeyEvents, appendNothing, decodeHappened, writeRecord),
	holderTable:       newTable(prefixHolder, appendHolderID, DecodeHolder, writeRecord),
	metadataTable:     newTable(prefixMetadata, appendAddress, DecodeMetadata, writeRecord),
}

// single is the id of a record of which there is one.
type single struct{}

// records is what the state needs of each of its tables.
type records interface {
	keep()
	mark() int
	undo(mark int)
	touched() int
	changes(out []Change) []Change
}

// all lists the tables, those with most records in the order of their keys.
func (s *tables) all() [tableCount]records {
	return [...]records{
		&s.accountTable, &s.assetTable, &s.balanceTable, &s.dueTable, &s.dueFromTable, &s.happenedTable,
		&s.holdTable, &s.holderTable, &s.memberTable, &s.memberListTable, &s.metadataTable, &s.paramsTable, &s.proposalTable, &s.proposalListTable,
		&s.protocolTable, &s.symbolTable, &s.upgradeTable, &s.keyOwnerTable,
	}
}

const tableCount = 18

func newState(net *Network, time UnixTime, r Reader) (*state, error) {
	params, err := ReadParams(r)
	if err != nil {
		return nil, err
	}
	return &state{reader: r, tables: emptyTables, net: net, params: params, keptParams: params, time: time}, nil
}

// fail keeps the first failure of the machine, or of the state's own sums; nil is
// none. From then on all that was not read before reads as absent, and what is
// made of it means nothing: who asked for a verdict, or for changes, looks at err
// first.
func (s *state) fail(err error) {
	if s.err == nil {
		s.err = err
	}
}

// verdict is a code, unless something failed.
func (s *state) verdict(code Code) (Code, error) {
	if s.err != nil {
		return 0, s.err
	}
	return code, nil
}

// read reads a key of committed state; nil where it is absent.
func (s *state) read(key []byte) []byte {
	if s.err != nil {
		return nil
	}
	value, err := s.reader.Get(key)
	if err != nil {
		s.fail(fmt.Errorf("read state key %q: %w", key, err))
	}
	return value
}

// expect makes room for what a block of this many legs may touch.
func (s *state) expect(legs int) {
	s.accountTable.expect, s.balanceTable.expect = 2*legs, 2*legs
}

// The record of a symbol is its asset's address, and that of a consensus address
// its member's: 20 bytes.
func writeAddress(w *encoder, a *crypto.Address) { w.out = append(w.out, a[:]...) }

func decodeAddress(value []byte) (a crypto.Address, err error) {
	if len(value) != len(a) {
		return a, fmt.Errorf("record %x is not an address", value)
	}
	copy(a[:], value)
	return a, nil
}

func (s *state) account(a crypto.Address) *cell[crypto.Address, Account] {
	return s.accountTable.get(s, a)
}

func (s *state) asset(a crypto.Address) *cell[crypto.Address, Asset] {
	return s.assetTable.get(s, a)
}

func (s *state) balance(account, asset crypto.Address) *cell[balanceID, Balance] {
	return s.balanceTable.get(s, balanceID{account, asset})
}

func (s *state) symbol(symbol string) *cell[string, crypto.Address] {
	return s.symbolTable.get(s, symbol)
}

// keep makes the effects so far part of the block.
func (s *state) keep() {
	for _, t := range s.all() {
		t.keep()
	}
	s.keptCreated, s.keptParams = s.created, s.params
}

// undo takes back the effects since the last keep.
func (s *state) undo() {
	for _, t := range s.all() {
		t.undo(0)
	}
	s.created, s.params, s.again = s.keptCreated, s.keptParams, false
	s.events = s.events[:0]
}

// savepoint is a point since the last keep.
type savepoint struct {
	marks   [tableCount]int // of tables
	created uint64
	events  int
	params  Params
	again   bool
}

func (s *state) save() (p savepoint) {
	for i, t := range s.all() {
		p.marks[i] = t.mark()
	}
	p.created, p.events, p.params, p.again = s.created, len(s.events), s.params, s.again
	return p
}

// restore takes back the effects since p.
func (s *state) restore(p savepoint) {
	for i, t := range s.all() {
		t.undo(p.marks[i])
	}
	s.created, s.events, s.params, s.again = p.created, s.events[:p.events], p.params, p.again
}

// changes returns what differs from committed state, ascending by key. The
// tables stand nearly in the order of their keys, so sorting is cheap.
func (s *state) changes() []Change {
	count := 0
	for _, t := range s.all() {
		count += t.touched()
	}
	out := make([]Change, 0, count)
	for _, t := range s.all() {
		out = t.changes(out)
	}
	ascending := func(a, b Change) int { return bytes.Compare(a.Key, b.Key) }
	if !slices.IsSortedFunc(out, ascending) {
		slices.SortFunc(out, ascending)
	}
	return out
}

// maxEventCapacity is the most events that room is made for at once.
const maxEventCapacity = 128

// emit adds an event of the current transaction. The events of several
// transactions share one array.
func (s *state) emit(e Event) {
	if len(s.events) == cap(s.events) {
		s.eventCapacity = min(2*s.eventCapacity+1, maxEventCapacity)
		events := make([]Event, 0, max(s.eventCapacity, 2*len(s.events)))
		s.events = append(events, s.events...)
	}
	s.events = append(s.events, e)
}

// takeEvents ends a transaction and returns its events, nil when there are none.
func (s *state) takeEvents() []Event {
	n := len(s.events)
	if n == 0 {
		return nil
	}
	taken := s.events[:n:n]
	s.events = s.events[n:]
	return taken
}

// MapState is a state in memory, by key. It is a Reader. It serves where a
// state is small or not yet on disk: genesis, and tests.
type MapState map[string][]byte

// Get implements Reader.
func (m MapState) Get(key []byte) ([]byte, error) { return m[string(key)], nil }

// Scan implements Reader. It sorts all keys.
func (m MapState) Scan(prefix, after []byte, visit func(key, value []byte) bool) error {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		if !strings.HasPrefix(key, string(prefix)) || after != nil && key <= string(after) {
			continue
		}
		if !visit([]byte(key), m[key]) {
			break
		}
	}
	return nil
}
