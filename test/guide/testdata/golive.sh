# Bank A completes docs/network/go-live.md. TestFoundingGuideCommandsWork founds the network, and defines a function for each item.

# shows ITEM CODE PATTERN... expects an item's exit code, and each pattern in its output.
shows() {
	item=$1 want=$2 code=0
	shift 2
	"check_$item" >item.out 2>&1 || code=$?
	cat item.out
	[ "$code" = "$want" ] || return 1
	for pattern; do grep -qE "$pattern" item.out || return 1; done
}
# eventually is for an item that needs a vote or a block that may not have arrived yet.
eventually() { until "$@"; do sleep 0.2; done; }

shows genesis 0 '^hash ' 'eu-clearing-1 \(chain '
shows asset 0 '^decimals +2$' '^flags +none$' "^issuer +$BANK_A"
shows issuer 0 '^threshold +2$' "$OFFICER_2 +weight 1"
shows validators 0 'power 1000000 of 2000000 .*Bank B'
shows retention 0 'storage\.keep.*all' 'storage\.archive'
shows admin 0 '^threshold +2$'

mkdir -p mnt/safe/keys mnt/backup
shows key_copy 1 'priv_validator_key.json'
cp -Rp bank-a/keys mnt/safe
shows key_copy 0
shows api 3 'up to date' 'this node requires an API key'
shows api_keys 0 '^operator .*admin.*all accounts'

eventually shows health 0 'No problems found' "the node's limit is"
shows can_stop 4 '(^| )no\b'
tally backup --home bank-a mnt/backup/tally
shows backup 0 'It ends at block'
if [ -n "$RULES" ]; then
	echo "rule_files: ['$RULES']" >prometheus.yml
	shows monitoring 0 'alerts\.yml' '[1-9][0-9]* rules found' '^tallystick_node_ready.* 1$'
fi

shows payment 0 'applied'
HASH=$(grep -o '0x[0-9a-f]\{64\}' item.out | head -1)
shows payment 0 "$HASH"
tally account show "$BANK_A" --home bank-a | grep -E '^EUR +12\.35$'
shows receipt 0 "$BANK_A" '0\.01 EUR'
shows audit 0 'The chain is valid' 'EUR +1,?000\.00 of 1,?000\.00'

# Bank B's admin account, which has a single key, sponsors both deposit assets.
as() {
	keys=$1
	shift
	tally "$@" --keys "$keys" --yes --rpc "$RPC"
}
new_key() { tally key new --light --keys "$1" | grep -oE '0x[0-9a-fA-F]{40}' | head -n 1; }
for bank in A B; do
	issuer=$(new_key issuer-$bank) customer=$(new_key customer-$bank)
	eval "ISSUER_$bank=$issuer CUSTOMER_$bank=$customer"
	as bank-b/keys account admit "$issuer"
	as bank-b/keys account admit "$customer"
	as issuer-$bank asset create --symbol EUR$bank --name Deposit --deposit-of EUR --build create-$bank.json
	as issuer-$bank tx sign create-$bank.json
	as bank-b/keys tx sign create-$bank.json
	tally tx send create-$bank.json --rpc "$RPC"
	as issuer-$bank asset approve EUR$bank "$customer"
done
as customer-B account choose-deposit EURB
as bank-b/keys transfer --to "$ISSUER_A" --asset EUR --amount 5
as issuer-A asset issue --asset EURA --amount 1 --to "$CUSTOMER_A"
as issuer-A allowance grant --spender "$BANK_B" --purpose freeze --asset EURA --amount 1 --any-payee --expires-in 90d
shows reserve 0 '^uncommitted +5$' "^spender +$BANK_B" '^expir'

tally explorer --rpc "$RPC" --db explorer.db --listen 127.0.0.1:4401 --keys-file bank-a/apikeys.toml 2>explorer.log &
explorer=$!
shows_conversion() { kill -0 $explorer || exit 1; shows conversion 0 'Reserves of 0\.01 EUR' 'received 0\.01 EURB' '"paidOut": ?"1"'; }
eventually shows_conversion
kill $explorer
wait $explorer
