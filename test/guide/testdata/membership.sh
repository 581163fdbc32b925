# The scenario of TestMembersAreAddedMovedAndRemovedWithoutRestartingOthers, which defines a function for each step of the
# runbooks. Bank E joins, Bank C moves and Bank D leaves, while a customer pays through Bank A.
set -eu
export TALLY_CONSENSUS_HEARTBEAT_INTERVAL=1s

at() { home=$1; "$2"; }
eventually() { until "$@"; do sleep 1; done; }
address() { tally key list --keys "$1" | cut -d ' ' -f 1; }
open_proposal() { tally proposal list --open --home "$1" --json | sed 's/.*"proposal":\([0-9]*\).*/\1/'; }
shows() { pattern=$1; shift; "$@" > shown.txt 2>&1 || true; cat shown.txt; grep -qE "$pattern" shown.txt; }

systemctl() {
  case $1 in
  reload) kill -HUP "$(cat $home.pid)" ;;
  disable) kill "$(cat $home.pid)"; wait "$(cat $home.pid)"; rm $home.pid ;;
  enable) tally start --home $home 2>> $home.log & echo $! > $home.pid ;;
  esac
}

# diagnoses HOME PATTERN succeeds if the doctor gives that explanation, and no misleading one.
diagnoses() { shows "$2" tally doctor --home "$1" && ! grep -qE 'firewall|forks\.md' shown.txt; }

traffic() {
  until [ -e finished ]; do
    tally transfer --keys payer --to "$PAYEE" --asset EUR --amount 0.01 --yes --timeout 10m --rpc https://127.0.0.1:4201
    echo >> paid
    sleep 0.2
  done
}

found
tally key new --light --keys payer
tally key new --light --keys payee
PAYEE=$(address payee)
tally account admit "$(address payer)" --home bank-b --yes
tally account admit "$PAYEE" --home bank-b --yes
tally transfer --home bank-b --to "$(address payer)" --asset EUR --amount 500 --yes
eventually shows '^EUR +500$' tally account show "$(address payer)" --home bank-a
traffic > traffic.log 2>&1 &
traffic=$!

shows 'bank-e is now a node of eu-clearing-1' at bank-e create_node
for bank in bank-a bank-b bank-c bank-d; do at $bank add_peer; done
eventually diagnoses bank-a 'awaits admission'
at bank-d propose_admission
PROPOSAL=$(open_proposal bank-d)
for bank in bank-b bank-c; do
  eventually tally proposal show "$PROPOSAL" --home $bank
  at $bank vote_on_admission
done
at bank-e start_new_node
for bank in bank-a bank-b bank-c bank-d; do at $bank reload; done
at bank-e confirm
PROPOSAL=$(open_proposal bank-e)
at bank-e withdraw > members.txt
grep 'Bank E ' members.txt
if grep unconfirmed members.txt; then exit 1; fi

eventually at bank-c stop_for_move
eventually shows '^missing .*127.0.0.1:4103 +\(Bank C\)' tally peers --home bank-a
seconds=10
until shows 'unknown: .*missing from.* Bank C' tally health --home bank-a --can-stop --timeout ${seconds}s; do
  if grep -q '^yes' shown.txt; then exit 1; fi
  seconds=$((seconds + 5))
done
sed -i.old 's/127.0.0.1:4103/127.0.0.1:4106/' bank-c/config.toml
at bank-c start_after_move
at bank-c sign_card
for bank in bank-a bank-b bank-d bank-e; do
  at $bank apply_card
  eventually grep -q 'setting changed.*127.0.0.1:4106' $bank.log
done

MEMBER=$(address bank-d/keys)
NODE=$(sed -n 's/.*"nodeId": "\(.*\)".*/\1/p' bank-d.json)
eventually at bank-d check_others
at bank-b propose_removal
PROPOSAL=$(open_proposal bank-b)
for bank in bank-c bank-d bank-e; do
  eventually tally proposal show "$PROPOSAL" --home $bank
  at $bank vote
done
while shows 'Bank D' tally member validators --home bank-a; do sleep 1; done
eventually diagnoses bank-d '(lists|reject) this node'
at bank-d retire
eventually diagnoses bank-a "Bank D is no longer a member.*remove-peers $NODE"
curl -sf http://127.0.0.1:4301/metrics > "$METRICS/before-reload"
for bank in bank-a bank-b bank-c bank-e; do at $bank remove_peers; done

touch finished
wait $traffic
paid=$(wc -l < paid)
shows "^EUR +$(awk "BEGIN { print $paid / 100 }")0?\$" tally account show "$PAYEE" --home bank-a
echo "payments: $paid"

for node in bank-a=127.0.0.1:4301 bank-b=127.0.0.1:4302 bank-c=127.0.0.1:4303 bank-e=127.0.0.1:4305; do
  eventually shows 'No problems found' tally doctor --home "${node%=*}"
  curl -sf "http://${node#*=}/metrics" > "$METRICS/${node%=*}"
done
for bank in bank-a bank-b bank-d bank-e; do [ "$(grep -c 'node started' $bank.log)" = 1 ]; done
stop_network
