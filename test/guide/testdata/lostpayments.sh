# A payment run whose blocks are lost. TestRepeatedReconciliationPaysNothingTwice defines a function for each code block of
# docs/recover/lost-payments.md.
set -eu
export TALLY_PASSPHRASE=trial TALLY_CONSENSUS_HEARTBEAT_INTERVAL=1s TALLY_RPC=http://127.0.0.1:8545
WORKER=0x70997970C51812dc3A010C7d01b50e0d17dc79C8 LANDLORD=0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC
SUPPLIER=0x90F79bf6EB2c4f870365E785982E1f101E93b906

await() {
	tries=0
	until "$@" >await.log 2>&1; do
		[ $((tries += 1)) -lt 1200 ] || { echo "timed out: $*"; exit 1; }
		sleep 0.1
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
start() {
	tally start --home node 2>>node.log & NODE=$!
	await tally health --home node --voting
}
stop() { kill "$NODE"; wait "$NODE"; }
send() { tally "$@" --keys node/keys --asset EUR --yes --timeout 5m; }
rows() { printf '%s\n' to,amount,reference "$@"; }
has() { exits 0 "^EUR  *$2\$" tally account show "$1"; }
# beyond_period repeats a step until its payments are older than the duplicate period, and only the journal stops it.
beyond_period() { await exits 11 reusedReference "$@" --duplicate-period 1s --json; }

tally init --light --home node --name 'Bank A' --address 127.0.0.1:26656 --rpc-listen 127.0.0.1:8545 --metrics-listen 127.0.0.1:9464
tally member card --home node >card.json
tally genesis create --network-id eu-clearing --policy open --settlement EUR:2:Euro card.json
tally genesis install --home node genesis.json
start
send asset issue --amount 10000 --to "$(tally key list --keys node/keys | cut -d ' ' -f 1)"

echo '== one wage and the previous rent survive, and the blocks of the next run are lost'
rows $WORKER,640,WAGE $LANDLORD,500,RENT >earlier.csv
send pay earlier.csv
cp -R .tallystick/journals earlier-journals
stop
cp -R node surviving
start
rows $WORKER,640,WAGE $WORKER,640,WAGE $WORKER,640,WAGE $LANDLORD,510,RENT $SUPPLIER,70,INV-1 >original.csv
send pay original.csv --skip-duplicates --recurring --expect-total EUR=2500 >results.csv
has $WORKER 1920
stop
rm -r node && mv surviving node
start
has $WORKER 640

echo '== step 2 finds one applied transaction, and four lost ones'
exits 0 applied tally tx get "$(awk -F , '$6 == "skipped" { print $7 }' results.csv)"
[ "$(grep -c ,paid, results.csv)" = 4 ]
for hash in $(awk -F , '$6 == "paid" { print $7 }' results.csv); do
	exits 6 '' tally tx get "$hash"
	if grep 'could not be searched' command.out; then exit 1; fi
done

echo '== step 4 moves the journal of that run aside'
mv .tallystick/journals lost-journals && mv earlier-journals .tallystick/journals

echo '== step 5 sends nothing while the file has an equal payment or a reused reference'
rows $SUPPLIER,70,INV-1 $WORKER,640,WAGE >due.csv
exits 11 '"duplicates"' pay_due --json
rows $SUPPLIER,70,INV-1 $LANDLORD,510,RENT >due.csv
exits 11 reusedReference pay_due --json

echo '== step 5 pays once, however often and late it is repeated'
rows $SUPPLIER,70,INV-1 >due.csv
exits 0 INV-1,paid pay_due
exits 11 INV-1,duplicate pay_due

echo '== so does step 6, also if the file is written again or extended'
write_missing
exits 0 WAGE-R812-2,paid pay_missing
write_missing
exits 11 WAGE-R812-2,duplicate pay_missing
echo $LANDLORD,510,RENT-R812-1 >>missing.csv
exits 0 RENT-R812-1,paid pay_missing --skip-duplicates
exits 0 RENT-R812-1,skipped pay_missing --skip-duplicates
beyond_period pay_due
beyond_period pay_missing
beyond_period pay_missing --skip-duplicates

has $WORKER 1920
has $LANDLORD 1010
has $SUPPLIER 70
stop
