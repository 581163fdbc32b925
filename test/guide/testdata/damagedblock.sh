# A sole validator with a damaged old block. TestSoleValidatorKeepsNewerBlocksIfAnOldOneIsDamaged defines a function for each
# code block of the procedure in docs/recover/one-node.md.
set -eu
# Without heartbeats, the chain is idle one block after each payment, so the node is never stopped in the middle of a height.
export TALLY_PASSPHRASE=trial TALLY_CONSENSUS_HEARTBEAT_INTERVAL=1h TALLY_RPC=http://127.0.0.1:8545
PAYEE=0x70997970C51812dc3A010C7d01b50e0d17dc79C8
OLD=qZ7xW2vK9j NEW=mY4pT8hB3g # references, by which the test finds a block in a file
PROCEDURE='"Recovering from a damaged old block" in docs/recover/one-node.md'

await() {
	tries=0
	until "$@" >/dev/null 2>&1; do
		[ $((tries += 1)) -lt 1200 ] || { echo "timed out: $*"; exit 1; }
		sleep 0.2
	done
}
# exits CODE TEXT COMMAND... expects an exit code and a message.
exits() {
	want=$1 text=$2 code=0
	shift 2
	"$@" >command.out 2>&1 || code=$?
	cat command.out
	[ "$code" = "$want" ] && grep -q "$text" command.out
}
height() { tally status | awk '/^height/ { print $2 + 0 }'; }
reached() { [ "$(height)" -ge "$1" ]; }
reports() { tally status | tr -s ' \n' ' ' | grep -q "$1"; }
start() { tally start --home srv/tally 2>>validator.log & VALIDATOR=$!; }
stop() { kill "$VALIDATOR"; wait "$VALIDATOR"; }
# run_until runs a restored node until its status includes a text. It reports a pause only when a block is due.
run_until() {
	export TALLY_CONSENSUS_HEARTBEAT_INTERVAL=1s
	start
	await reports "$1"
	stop
}
send() { tally "$@" --keys srv/tally/keys --asset EUR --yes --timeout 5m; }
pay() { amount=$1 reference=$2; shift 2; send transfer --to $PAYEE --amount "$amount" --reference "$reference" --idempotency-key "$reference" "$@"; }
# commit runs a command that sends one transaction, and waits for the block that follows it.
commit() {
	"$@" >receipt.out
	hash=$(grep -o '0x[0-9a-f]\{64\}' receipt.out | head -1)
	LAST=$(tally tx get "$hash" | awk '$1 == "block" { print $2 + 1 }')
	await reached "$LAST"
}
has_balance() { exits 0 "^EUR  *$1\$" tally account show $PAYEE; }
# damage TEXT FILE... overwrites one byte of the text, in the only file that contains it.
damage() {
	text=$1
	shift
	file=$(grep -l "$text" "$@")
	printf '#' | dd of="$file" bs=1 seek="$(grep -abo "$text" "$file" | head -1 | cut -d : -f 1)" conv=notrunc
}
# begin_with starts the procedure again with another backup.
begin_with() {
	rm -rf srv/scratch mnt/rescue mnt/backup/tally
	cp -R "$1" mnt/backup/tally
	restore_scratch
}

echo '== found the network'
mkdir -p srv mnt/backup
tally init --home srv/tally --name 'Bank A' --address 127.0.0.1:26656 --rpc-listen 127.0.0.1:8545 --metrics-listen 127.0.0.1:9464
tally member card --home srv/tally >card.json
tally genesis create --network-id eu-clearing --policy open --settlement 'EUR:2:Euro:Bank A' card.json
tally genesis install --home srv/tally genesis.json
start
await tally health --home srv/tally --ready
commit send asset issue --amount 10000 --to "$(tally key list --keys srv/tally/keys | cut -d ' ' -f 1)"
tally backup --home srv/tally before-damage
tally archive create --home srv/tally short-archive

# Each backup writes a new table, with a checksum for every 32 KiB. This block has 70 KiB, and is damaged at its end. That part
# shares a checksum with the next block, but not with the table's headers and commits.
awk -v to=$PAYEE 'BEGIN { print "to,amount,reference"; for (i = 0; i < 699; i++) printf "%s,1,wage-%030d\n", to, i }' >wages.csv
echo "$PAYEE,1,$OLD" >>wages.csv
commit send pay wages.csv --atomic
tally backup --home srv/tally ends-in-damage
commit pay 10 backed-up
tally backup --home srv/tally latest
BACKED_UP=$LAST
commit pay 100 $NEW
HASH=$hash
BLOCK=$(tally status | grep '^block')

echo '== the node must be stopped'
begin_with latest
archive_backup
exits 1 'stop the node first' archive_node
stop

echo '== the node alone cannot save its blocks'
damage $OLD srv/tally/data/blockstore.db/*.sst
exits 1 "is corrupt.*$PROCEDURE" tally archive create --final --home srv/tally direct
exits 0 'no blocks yet' tally archive list direct

echo '== a backup without the damaged block is not enough'
begin_with before-damage
archive_backup
exits 1 "is corrupt.*$PROCEDURE" archive_node

echo '== the error also names the procedure if the header that continues the archive is damaged'
cp -R srv/tally srv/other
set -- srv/other/data/blockstore.db/*.sst
printf '#' | dd of="$1" conv=notrunc
exits 1 "^tally: database file .* is corrupt.*$PROCEDURE" tally archive create --final --home srv/other mnt/rescue

echo '== damage to the oldest commits does not keep the last block out, also if the step is repeated'
begin_with latest
archive_backup
for _ in 1 2; do
	exits 0 "1 to $LAST," tally archive create --final --home srv/other mnt/rescue
done

echo '== if the last block of the backup is damaged too, step 2 needs --final'
begin_with ends-in-damage
archive_backup
exits 1 'is corrupt' archive_node
tally archive create --final --home srv/scratch mnt/rescue
exits 0 "1 to $LAST," archive_node

echo '== an existing archive can be extended instead'
begin_with latest
cp -R short-archive mnt/rescue
archive_backup
exits 0 "1 to $LAST," archive_node

echo '== damage to the newest log gives an intact archive that ends too early'
begin_with latest
archive_backup
cp -R srv/tally/data/blockstore.db intact-log
damage $NEW srv/tally/data/blockstore.db/*.log
exits 0 'does not show that the chain ended' archive_node
exits 0 "1 to $((LAST - 2))," verify
cp intact-log/*.log srv/tally/data/blockstore.db

echo '== save the blocks, and repeat each step'
begin_with latest
exits 3 'already has a chain' restore_scratch
exits 3 'node_key.json' tally start --home srv/scratch
archive_backup
archive_backup
archive_node
archive_backup
archive_node
exits 0 "1 to $LAST," verify
exits 3 'already has a chain' restore
move_aside
exits 1 damaged move_aside

echo '== with only the backup, the validator refuses to fork'
tally restore --home srv/tally mnt/backup/tally
exits 3 "the archive in .*rescue showed that block $LAST was committed" tally start --home srv/tally
mkdir records # without these two files, the last-sign state shows the loss
mv srv/tally/last-copy.json srv/tally/data/priv_validator_lost_blocks.json records
run_until "block $((BACKED_UP + 1)) was committed"
exits 1 "block $((BACKED_UP + 1)) was committed" tally resume-votes --home srv/tally --height $((BACKED_UP + 1))
mv records/last-copy.json srv/tally && mv records/* srv/tally/data
mv srv/tally/damaged first-attempt
move_aside

echo '== restore the blocks, and resume voting'
exits 0 "up to block $LAST," restore
exits 1 'start it, wait' resume
run_until "voting is paused at height $((LAST + 1))"
resume
exits 1 'already been resumed' resume
start
await tally health --home srv/tally --voting
await tally health --home srv/tally --ready

echo '== the newer payment has survived, is not paid again, and a new one succeeds'
exits 0 "${BLOCK##* }" tally block show $LAST
has_balance 810
exits 0 "$HASH" pay 100 $NEW
exits 0 "$HASH" pay 100 $NEW --idempotency-store empty-store
pay 2000 after-recovery
has_balance 2810
tally backup --home srv/tally mnt/backup/tally
stop
