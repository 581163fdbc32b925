# One validator with a remote signer, and one replica. TestRecoveryGuideCommandsWork defines a function for
# each code block of docs/RECOVERY.md and docs/recover/not-voting.md.
set -eu
export TALLY_PASSPHRASE=trial TALLY_CONSENSUS_HEARTBEAT_INTERVAL=1s TALLY_RPC=http://127.0.0.1:8545
REPLICA_RPC=http://127.0.0.1:8546

await() {
	tries=0
	until "$@" >/dev/null 2>&1; do
		[ $((tries += 1)) -lt 1200 ] || { echo "timed out: $*"; exit 1; }
		sleep 0.1
	done
}
# fails CODE TEXT COMMAND... expects an exit code and a message.
fails() {
	want=$1 text=$2 code=0
	shift 2
	"$@" >failure.out 2>&1 || code=$?
	cat failure.out
	[ "$code" = "$want" ] && grep -q "$text" failure.out
}
height() { tally status "$@" | awk '/^height/ { print $2 + 0 }'; }
reached() { goal=$1; shift; [ "$(height "$@")" -ge "$goal" ]; }
grow() { await reached $(($(height) + $1)); }
paused() { check_status | grep -q "at height $((LAST + 1))"; }
pay() { tally asset issue --keys srv/tally/keys --asset EUR --amount "$1" --to "$ADMIN" --yes | grep -o '0x[0-9a-f]\{64\}' | head -1; }
start_validator() { tally start --home srv/tally 2>>validator.log & VALIDATOR=$!; }
start_signer() { tally signer start --home srv/signer --node "$NODE@127.0.0.1:26659" --network eu-clearing 2>>signer.log & SIGNER=$!; }
start_replica() { tally start --home srv/replica 2>>replica.log & REPLICA=$!; }
start_approvals() {
	tally approvals serve --listen 127.0.0.1:8090 --account "$ADMIN" >approvals.log 2>&1 & APPROVALS=$!
	await grep -q 'verified the stored outcomes' approvals.log
}
web() { curl --noproxy '*' -fsS "$@"; }
draft_is() { web "$DRAFT" | grep -q "data-state=\"$1\""; }
stop() { kill "$@"; wait "$@"; }
# pause_after_restore resets the signer, and waits until the restored validator has paused voting.
pause_after_restore() {
	stop $SIGNER
	reset_signer 2>>signer.log & SIGNER=$!
	start_validator
	await reached 1
	[ "$(height)" = "$LAST" ]
	await paused
	diagnose >diagnosis.out 2>&1 || : # the commands fail if they find a problem
	grep -q 'this validator has paused voting' diagnosis.out
	stop $VALIDATOR
}

echo '== found the network'
mkdir -p srv mnt/backup
tally signer init --home srv/signer >signer.out
tally init --home srv/tally --name 'Bank A' --address 127.0.0.1:26656 --rpc-listen 127.0.0.1:8545 --metrics-listen 127.0.0.1:9464 \
	--signer-listen 127.0.0.1:26659 --signer-key "$(grep -o '0x[0-9a-f]\{64\}' signer.out | head -1)" >validator.out
tally init --home srv/replica --address 127.0.0.1:26666 --rpc-listen 127.0.0.1:8546 --metrics-listen 127.0.0.1:9465 >replica.out
NODE=$(awk '/^  node ID/ { print $3 }' validator.out)
REPLICA_NODE=$(awk '/^  node ID/ { print $3 }' replica.out)
ADMIN=$(tally key list --keys srv/tally/keys | cut -d ' ' -f 1)
start_signer
tally member card --home srv/tally >card.json
tally genesis create --network-id eu-clearing --policy open --settlement 'EUR:2:Euro:Bank A' card.json
tally genesis install --home srv/tally genesis.json
tally genesis install --home srv/replica --join genesis.json
start_validator
await tally health --home srv/tally --ready
tally member nodes set "$NODE" "$REPLICA_NODE" --home srv/tally --yes

echo '== the replica is ahead of the backup, and the archive is ahead of the replica'
await reached 3 # a backup of fewer blocks has no signed state root, so it cannot be verified
tally backup --home srv/tally mnt/backup/tally
start_replica
await reached $(($(height) + 1)) --rpc $REPLICA_RPC
stop $REPLICA
TX=$(pay 5)
start_approvals
SUPPLIER=0x0000000000000000000000000000000000001001
tally transfer --from "$ADMIN" --to $SUPPLIER --asset EUR --amount 2 --nonce 100 --valid-for 1d --build invoice.json
tally tx sign invoice.json --keys srv/tally/keys --yes
DRAFT=$(tally approvals submit invoice.json --service http://127.0.0.1:8090)
await draft_is paid
stop $APPROVALS
rm approvals.log
grow 2
tally archive create --home srv/tally mnt/archive
stop $VALIDATOR $SIGNER
mv srv/tally/data srv/tally/damaged

echo '== follow the runbook'
find_latest >latest.out
cat latest.out
LAST=$(awk '/^  blocks/ { last = $4 + 0 } END { print last }' latest.out)
start_signer
restore
pause_after_restore
# The check must report the data that was moved aside, which is ahead of the archive and of the restored data.
copy_moved_data
save_moved_data >moved.out
[ "$(awk '/^It ends at block/ { print $5 + 0 }' moved.out)" -gt "$LAST" ]
[ "$(awk '/^  blocks/ { last = $4 + 0 } END { print last }' moved.out)" -gt "$LAST" ]
rm -r srv/tally/damaged # the rest of the scenario continues without those blocks
resume 2>resume.out
grep -q 'forks the chain and voids' resume.out
start_validator
tally archive restore --home srv/replica mnt/archive
start_replica
await reached $((LAST + 2)) --rpc $REPLICA_RPC
await test ! -e srv/replica/data/priv_validator_hold.json # a replica has no voting to pause
look_up | grep applied
reindex >explorer.log 2>&1 & EXPLORER=$!
await grep -q '^serving' explorer.log
stop $EXPLORER $REPLICA $VALIDATOR

echo '== neither lost data nor an old backup starts another history unprompted'
rm -r srv/tally/data
fails 3 'will not start a new history' tally start --home srv/tally
tally restore --home srv/tally mnt/backup/tally --json >restored.out
LAST=$(grep -o '"height": *"\?[0-9]*' restored.out | head -1 | tr -dc 0-9)
fails 3 'tally archive restore' env TALLY_STORAGE_ARCHIVE="$PWD/mnt/archive" tally start --home srv/tally
fails 3 'the archive in .*archive showed that block' tally start --home srv/tally
abandon
pause_after_restore
fails 1 'tally archive restore' env TALLY_STORAGE_ARCHIVE="$PWD/mnt/archive" tally resume-votes --home srv/tally --height $((LAST + 1))
fails 1 'cannot tell whether' env TALLY_STORAGE_ARCHIVE="$PWD/mnt/unmounted" tally resume-votes --home srv/tally --height $((LAST + 1))

echo '== a deliberate fork survives the return of the replica'
resume_paused
start_validator
await reached $((LAST + 2)) # the first empty block is the same in both histories
start_replica
await test -f "srv/tally/data/conflicts/$REPLICA_NODE.json"
await grep -q "different history.*$REPLICA_NODE" validator.log
await test -f "srv/replica/data/conflicts/$NODE.json"
forked() { tally "$@" --home srv/replica 2>&1 | grep -q 'history differs'; }
await forked status
await forked health --ready
stop $REPLICA
grow 2

echo '== the approvals service reopens the lost payment, and pays it once'
start_approvals
grep -q 'reopened=1' approvals.log
draft_is 'sent, outcome unknown'
pay 5 # the funds were lost too
web -d '' "$DRAFT/send"
await draft_is paid
[ "$(tally account show $SUPPLIER | awk '$1 == "EUR" { print $2 }')" = 2 ]
stop $APPROVALS $VALIDATOR

echo '== an old copy of the data signs nothing until the blocks of a newer backup are abandoned'
cp -R srv/tally/data old-copy
start_validator
await reached 1
grow 2
tally backup --home srv/tally mnt/backup/newer
stop $VALIDATOR
rm -r srv/tally/data && mv old-copy srv/tally/data
fails 3 'the backup in .*newer showed that block' tally start --home srv/tally
LAST=$(sed -n 's/.*blocks ended at \([0-9]*\).*/\1/p' failure.out | tail -1)
fails 1 'abandon-blocks' resume_paused
abandon
stop $SIGNER
reset_signer 2>>signer.log & SIGNER=$!
start_validator
await reached $((LAST + 1))
stop $VALIDATOR $SIGNER
start_over

echo '== with consent, a founder on an empty volume stops waiting for its peer'
start_signer
export TALLY_P2P_PEERS="$REPLICA_NODE@127.0.0.1:1"
consent 2>>validator.log & VALIDATOR=$!
await grep -q "starting a new chain.*$REPLICA_NODE" validator.log
stop $VALIDATOR $SIGNER
