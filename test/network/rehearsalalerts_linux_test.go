//go:build long

package network

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"time"
)

const (
	prometheusAddress = "127.0.0.1:9090"
	prometheusConfig  = `global: {scrape_interval: 5s, evaluation_interval: 5s}
rule_files: [alerts.yml]
scrape_configs:
  - job_name: tallystick
    file_sd_configs: [{files: [targets.json], refresh_interval: 5s}]
`
	// alertSpeedup divides each rule's waiting period that is given in minutes.
	alertSpeedup = 12
)

// outageAlerts are those that a node's outage or its catching up can explain. Any other alert fails the rehearsal.
var outageAlerts = []string{
	"TallystickDown", "TallystickNotReady", "TallystickNoBlocks", "TallystickBehind", "TallystickIndexBehind", "TallystickPeersMissing",
	"TallystickVotesHeld", "TallystickValidatorNotSigning", "TallystickOtherValidatorNotSigning", "TallystickWebhookLate",
	"TallystickExplorerBehind",
}

// startPrometheus monitors all nodes from bank A's host, with the rules of a source tree.
func (r *rehearsal) startPrometheus(source string) {
	rules := regexp.MustCompile(`for: \d+m\b`).ReplaceAllStringFunc(r.read(source+"/deploy/alerts.yml"), func(line string) string {
		period, err := time.ParseDuration(line[len("for: "):])
		r.must(err)
		return fmt.Sprint("for: ", period/alertSpeedup)
	})
	write(r.t, r.file("alerts.yml"), rules)
	write(r.t, r.file("prometheus.yml"), prometheusConfig)
	r.writeTargets()
	r.prometheus = r.startService(bankA, "prometheus", "prometheus", "--config.file", r.file("prometheus.yml"),
		"--storage.tsdb.path", r.file("prometheus"), "--web.listen-address", prometheusAddress)
	r.waitNoAlerts()
}

func (r *rehearsal) writeTargets() {
	var targets []map[string]any
	for _, who := range r.nodes() {
		targets = append(targets, map[string]any{"targets": []string{r.name(who) + ":9464"}, "labels": map[string]string{"instance": r.name(who)}})
	}
	text, err := json.Marshal(targets)
	r.must(err)
	write(r.t, r.file("targets.new"), string(text))
	r.must(os.Rename(r.file("targets.new"), r.file("targets.json")))
}

// promSeries is one result of a PromQL query.
type promSeries struct{ Metric map[string]string }

// waitSeries repeats a PromQL query until it has an acceptable number of results, and returns them.
func (r *rehearsal) waitSeries(query string, acceptable func(count int) bool) (results []promSeries) {
	r.await("the expected result of "+query, func() error {
		r.checkServices()
		body, err := r.RPC(bankA).get("http://" + prometheusAddress + "/api/v1/query?query=" + url.QueryEscape(query))
		if err != nil {
			return err
		}
		var response struct{ Data struct{ Result []promSeries } }
		r.must(json.Unmarshal(body, &response))
		if results = response.Data.Result; !acceptable(len(results)) {
			return fmt.Errorf("it is %v", results)
		}
		return nil
	})
	return results
}

// waitAlert waits until an alert fires with a node's name in the given label.
func (r *rehearsal) waitAlert(name, label string, who int) {
	r.waitSeries(fmt.Sprintf(`ALERTS{alertstate="firing",alertname=%q,%s=%q}`, name, label, r.name(who)), func(count int) bool { return count > 0 })
	r.logf("%s is firing for %s", name, r.name(who))
}

// waitNoAlerts waits until Prometheus reaches every node, and no alert is firing or pending. It ignores the forecast of
// TallystickDiskFills, because all nodes and backups share this machine's disk.
func (r *rehearsal) waitNoAlerts() {
	r.waitSeries(`up == 1`, func(count int) bool { return count == len(r.nodes()) })
	r.waitSeries(`ALERTS{alertname!="TallystickDiskFills"}`, func(count int) bool { return count == 0 })
}

// alertsSince returns the alerts that have fired since the given time.
func (r *rehearsal) alertsSince(began time.Time) []promSeries {
	const history = `count by (alertname, instance, member) (count_over_time(ALERTS{alertstate="firing",alertname!="TallystickDiskFills"}[%ds]))`
	return r.waitSeries(fmt.Sprintf(history, int(time.Since(began).Seconds())), func(int) bool { return true })
}

// checkAlertHistory checks that no alert is left, and that the faults explain all that have fired.
func (r *rehearsal) checkAlertHistory() {
	r.waitNoAlerts()
	alerts := r.alertsSince(time.Now().Add(-24 * time.Hour))
	if len(alerts) == 0 {
		r.t.Error("the history lacks the alerts of the faults")
	}
	for _, alert := range alerts {
		name, subject := alert.Metric["alertname"], alert.Metric["instance"]+alert.Metric["member"]
		if slices.Contains(outageAlerts, name) || name == "TallystickStorageDamaged" && subject == r.name(r.damaged) {
			r.t.Logf("%s has fired for %s", name, subject)
		} else {
			r.t.Errorf("no fault explains the alert %v", alert.Metric)
		}
	}
}
