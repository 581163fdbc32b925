package doctor

import "github.com/tallystick/tallystick/config"

// unsafeSettings finds the unsafe settings in the configuration, or a node that still runs with some that have since
// been corrected.
func unsafeSettings(e *evidence) (out []Finding) {
	if e.configErr != nil {
		return nil
	}
	for _, u := range e.settings.UnsafeSettings(string(e.home)) {
		f := Finding{Severity: Failure, Problem: u.Key + " " + u.Problem, Cost: u.Effect(), Remedy: u.Remedy + "; then restart the node"}
		if u.Closes == "" {
			f.Severity = Warning
		}
		if u.Closes == config.ServiceRPC && e.running && e.status == nil {
			f.Cost += ", and the checks that need it were skipped"
		} else if u.Closes != "" && e.running {
			f.Cost += "; if the running node has an earlier release or setting, the service is still open"
		}
		out = append(out, f)
	}
	if len(out) == 0 && sample(e.metrics, "tallystick_node_unsafe_settings") > 0 {
		return []Finding{{Severity: Failure, Problem: "the node started with unsafe settings, which its log names",
			Cost:   "the affected services stay closed until the node restarts",
			Remedy: "restart the node if you have corrected config.toml; otherwise correct the node's TALLY_ variables first"}}
	}
	return out
}
