# A key in SoftHSM takes over Bank B's admin account, pays 1,000 rows from its own account, and votes.
A=0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266
B=0x70997970C51812dc3A010C7d01b50e0d17dc79C8
tally key import --light --count 2 words.txt
. ./setup.sh
KEY=$(tally-signer key show $HSM)

# exits wants an exit code and a message from a command.
exits() {
	want=$1 message=$2 code=0
	shift 2
	"$@" 2>stderr || code=$?
	cat stderr
	test $code = "$want"
	grep -q "$message" stderr
}
exits 3 'already exists' tally-signer key new $HSM
test "$(tally-signer key show $HSM)" = "$KEY"
exits 3 'no secp256k1 key with that label' tally-signer key show $HSM --key-label other
exits 2 'module: missing' tally-signer key show
echo 4321 >wrong
exits 3 'correct the PIN' tally proposal vote 1 yes --signer-command "tally-signer key serve ${HSM%pin}wrong"

tally account admit "$KEY" --from $A --yes
tally asset issue --asset USD --to "$KEY" --amount 250 --from $A --yes
tally pay suppliers.csv --asset USD --yes --timeout 5m >results.csv
test "$(grep -c ',paid,0x' results.csv)" = 1000
tally account show 0x90F79bf6EB2c4f870365E785982E1f101E93b906 | grep '^USD  *1250$'

ACCOUNT=$B PAYEE=0x90F79bf6EB2c4f870365E785982E1f101E93b906
tally asset issue --asset USD --to $B --amount 20 --from $A --yes
. ./takeover.sh
exits 3 'pass them with --also-sign' tally transfer --from $B --to $PAYEE --asset USD --amount 1 --yes
head -n 2 suppliers.csv >one.csv
tally pay one.csv --asset USD --from $B --also-sign "$KEY" --yes
tally transfer --from $B --to $PAYEE --asset USD --amount 1 --build draft.json
tally tx sign draft.json --from "$KEY" --yes
tally tx send draft.json
tally account show $PAYEE | grep '^USD  *1263.59$'

tally proposal create --resolution 'Keys live in an HSM.' --from $A --yes
tally proposal vote 1 yes --from $B --also-sign "$KEY" --yes
tally proposal show 1 | grep "^vote  *yes  $B"
