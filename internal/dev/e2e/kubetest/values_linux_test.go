package kubetest

import (
	"encoding/json"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

func TestWrongValuesAreNamed(t *testing.T) {
	const runner = "connect.enabled=true,connect.endpoints.a.kind=webhook,"
	for values, want := range map[string]string{
		"image=":                             "image is required",
		"nodes=2":                            "'/nodes': value must be one of 1, 3, 5",
		"replicas=3":                         "additional properties 'replicas' not allowed",
		"memory=2G":                          "'/memory': '2G' does not match",
		"fsGroup=auto":                       "'/fsGroup': got string",
		"auth=external":                      "config.jwks",
		"nodes=1,resizing=true":              "resizing is only for",
		"config.cluster_nodes.a=b":           "config.cluster_nodes is set by the chart",
		"config.hmac_secret=a":               "config.hmac_secret belongs in a Secret",
		"config.family_map=acme":             "config.family_map must map",
		"config.issuers=shop":                "'/config/issuers': got string, want array",
		"config.tls_key=/etc/fitz/files/key": "secrets.files must name",
		runner + "connect.endpoints.a.token_file=/etc/fitz/files/a": "connect.filesSecret must name",
		"connect.enabled=true":                             "connect.endpoints",
		runner + "auth=external,config.jwks.a=b":           "connect.tokenSecret must name",
		runner + "connect.ports={8080},connect.replicas=2": "connect.ports needs connect.replicas=1",
	} {
		_, errs, err := runHelm(t, os.DevNull, "template", "fitz", chart, "--set", "image=fitz", "--set", values)
		if err == nil || !strings.Contains(errs, want) {
			t.Errorf("%s: %v, want %q in\n%s", values, err, want, errs)
		}
	}
}

const everything = "image=fitz,monitoring.podMonitor=true,monitoring.alerts=true,monitoring.dashboard=true," +
	"connect.enabled=true,connect.endpoints.a.kind=webhook,connect.ports={8080},imagePullSecrets={pull},nodeSelector.disk=fast," +
	"tolerations[0].operator=Exists,podAnnotations.a=b,service.annotations.a=b,storage.className=fast,antiAffinity=preferred,secrets.files=files"

func TestChartPassesLint(t *testing.T) {
	if out, errs, err := runHelm(t, os.DevNull, "lint", "--strict", chart, "--set", everything); err != nil {
		t.Errorf("%v\n%s%s", err, out, errs)
	}
}

// Argo CD would apply any difference, and show a Secret's content.
func TestRenderingIsRepeatableAndHasNoSecret(t *testing.T) {
	objects := render(t, "--set", everything)
	if !reflect.DeepEqual(objects, render(t, "--set", everything, "--is-upgrade")) {
		t.Error("an upgrade renders other objects than an install")
	}
	for _, o := range objects {
		if o["kind"] == "Secret" {
			t.Errorf("the chart renders the Secret %s", nameOf(o))
		}
	}
}

func TestHookChecksTheFilesOfTheConfiguration(t *testing.T) {
	objects := render(t, "--set", "image=fitz,secrets.files=tls,config.tls_cert=/etc/fitz/files/tls.crt,config.jwks.shop=/etc/fitz/files/keys.json")
	var job struct{ Spec struct{ Template pod } }
	var role struct {
		Rules []struct{ ResourceNames []string }
	}
	find(t, objects, "Job", "fitz-prepare", &job)
	find(t, objects, "Role", "fitz-prepare", &role)
	args := strings.Join(job.Spec.Template.Spec.Containers[0].Args, " ")
	if !strings.Contains(args, "--files-secret=tls --files-keys=keys.json,tls.crt") || !slices.Contains(role.Rules[1].ResourceNames, "tls") {
		t.Errorf("the hook runs %q with the role %v", args, role)
	}
}

// The image sets FITZ_LOG_FORMAT, and a variable overrides the file.
func TestLogFormatOverridesTheImages(t *testing.T) {
	var set struct{ Spec struct{ Template pod } }
	find(t, render(t, "--set", "image=fitz,config.log_format=text"), "StatefulSet", "fitz", &set)
	variables := map[string]string{}
	for _, v := range set.Spec.Template.Spec.Containers[0].Env {
		variables[v.Name] = v.Value
	}
	if variables["FITZ_LOG_FORMAT"] != "text" {
		t.Errorf("the variables are %v", variables)
	}
}

func TestNotesMintAJWTWithTheConfiguredClaim(t *testing.T) {
	notes, errs, err := runHelm(t, os.DevNull, "install", "fitz", chart, "--dry-run=client", "--set", "image=fitz,config.family_claim=org")
	if err != nil || !strings.Contains(notes, "--family-claim 'org'") {
		t.Errorf("%v\n%s%s", err, notes, errs)
	}
}

func TestOpenShiftAssignsTheGroup(t *testing.T) {
	const openShift = "--api-versions=security.openshift.io/v1"
	for flags, want := range map[string]int{"": 65532, openShift: 0, openShift + " --set=fsGroup=1000680000": 1000680000} {
		objects := render(t, append(strings.Fields(flags), "--set", everything)...)
		for kind, name := range map[string]string{"StatefulSet": "fitz", "Job": "fitz-prepare", "Deployment": "fitz-connect"} {
			var o struct{ Spec struct{ Template pod } }
			find(t, objects, kind, name, &o)
			if got := o.Spec.Template.Spec.SecurityContext.FSGroup; got != want {
				t.Errorf("with %q, the %s has the group %d, want %d", flags, kind, got, want)
			}
		}
	}
}

// An upgrade with --reuse-values lacks the values that are newer than the release.
func TestAbsentValuesHaveTheirDefaults(t *testing.T) {
	const absent = "manualRestarts=null,fsGroup=null,connect.terminationGracePeriodSeconds=null"
	if !reflect.DeepEqual(render(t, "--set", everything), render(t, "--set", everything, "--set", absent)) {
		t.Error("the templates and values.yaml have different defaults")
	}
}

func TestRunnerHasTimeForTheLongestFunction(t *testing.T) {
	constant := func(file, pattern string) int {
		found := regexp.MustCompile(pattern).FindStringSubmatch(read(t, root+"/tools/connect/internal/"+file))
		if found == nil {
			t.Fatalf("%s lacks %s", file, pattern)
		}
		number, err := strconv.Atoi(found[1])
		must(t, err)
		return number
	}
	grace := func(values string) int {
		var runner struct{ Spec struct{ Template pod } }
		find(t, render(t, "--set", values), "Deployment", "fitz-connect", &runner)
		return runner.Spec.Template.Spec.TerminationGracePeriodSeconds
	}
	drain := 60*constant("kind/sink.go", `PatienceMax = (\d+) \* time.Minute`) + constant("runner/runner.go", `DrainTimeout = (\d+) \* time.Second`)
	if got := grace(everything); got <= drain {
		t.Errorf("the runner has %d s for a drain of %d s", got, drain)
	}
	if got := grace(everything + ",connect.terminationGracePeriodSeconds=90"); got != 90 {
		t.Errorf("the runner has %d s, want 90", got)
	}
}

func TestNodesHaveAServiceAccountOnlyToSignInToVault(t *testing.T) {
	for values, want := range map[string]string{
		"config.vault_auth=approle":    "",
		"config.vault_auth=kubernetes": "fitz-node",
		"config.vault_auth=kubernetes,config.vault_credential_file=/etc/fitz/files/jwt": "",
	} {
		objects := render(t, "--set", everything+","+values)
		var set struct{ Spec struct{ Template pod } }
		find(t, objects, "StatefulSet", "fitz", &set)
		spec := set.Spec.Template.Spec
		if mounted := spec.AutomountServiceAccountToken == nil; spec.ServiceAccountName != want || mounted != (want != "") {
			t.Errorf("%s: the account is %q, and mounted: %v", values, spec.ServiceAccountName, mounted)
		}
		if want != "" {
			find(t, objects, "ServiceAccount", want, &struct{}{})
		}
	}
}

// The hook tells by the digest whether an upgrade restarts the nodes.
func TestDigestChangesWithThePodTemplate(t *testing.T) {
	template := func(values string) (digest string, rest object) {
		rest = find(t, render(t, "--set", "image=fitz,"+values), "StatefulSet", "fitz", &struct{}{})["spec"].(object)["template"].(object)
		annotations := rest["metadata"].(object)["annotations"].(object)
		digest = annotations["fitz/template"].(string)
		delete(annotations, "fitz/template")
		return digest, rest
	}
	firstDigest, first := template("nodes=3")
	for _, values := range []string{"memory=1Gi", "config.audit=false", "podAnnotations.a=b", "manualRestarts=true"} {
		if digest, other := template(values); (digest == firstDigest) != reflect.DeepEqual(other, first) {
			t.Errorf("%s: the digest is %s, and was %s", values, digest, firstDigest)
		}
	}
}

// Helm passes the condition of a dependency on to it as a value.
func TestChartCanBeAConditionalDependency(t *testing.T) {
	find(t, render(t, "--set", "image=fitz,enabled=true"), "StatefulSet", "fitz", &struct{}{})
}

func TestGoCollectsGarbageBelowTheMemoryLimit(t *testing.T) {
	for memory, want := range map[string]string{"2Gi": "1843MiB", "500Mi": "450MiB"} {
		var set struct{ Spec struct{ Template pod } }
		find(t, render(t, "--set", "image=fitz,memory="+memory), "StatefulSet", "fitz", &set)
		c := set.Spec.Template.Spec.Containers[0]
		if last := c.Env[len(c.Env)-1]; last.Name != "GOMEMLIMIT" || last.Value != want || c.Resources.Limits["memory"] != memory {
			t.Errorf("%s: %+v with the limits %v", memory, last, c.Resources.Limits)
		}
	}
}

func TestMonitoringHasTheSuppliedAlertsAndDashboard(t *testing.T) {
	objects := render(t, "--set", everything)
	var rules, dashboard, inChart object
	alerts := read(t, root+"/deploy/prometheus/alerts.yml")
	must(t, yaml.Unmarshal([]byte(alerts), &rules))
	if !reflect.DeepEqual(find(t, objects, "PrometheusRule", "fitz", &struct{}{})["spec"], rules) {
		t.Error("the PrometheusRule differs from alerts.yml")
	}
	var configMap struct{ Data map[string]string }
	find(t, objects, "ConfigMap", "fitz-dashboard", &configMap)
	must(t, json.Unmarshal([]byte(configMap.Data["fitz-dashboard.json"]), &inChart))
	must(t, json.Unmarshal([]byte(read(t, root+"/deploy/grafana/fitz-dashboard.json")), &dashboard))
	if !reflect.DeepEqual(inChart, dashboard) {
		t.Error("the ConfigMap differs from fitz-dashboard.json")
	}

	patterns := regexp.MustCompile(`up\{job=~"(.*?)", job!~"(.*?)"\}`).FindStringSubmatch(alerts) // of FitzDown
	for name, wantBroker := range map[string]bool{"fitz": true, "fitz-connect": false} {
		var monitor struct {
			Spec struct {
				PodMetricsEndpoints []struct {
					Relabelings []struct{ Replacement string }
				}
			}
		}
		find(t, objects, "PodMonitor", name, &monitor)
		job := monitor.Spec.PodMetricsEndpoints[0].Relabelings[0].Replacement
		if broker := regexp.MustCompile(patterns[1]).MatchString(job) && !regexp.MustCompile(patterns[2]).MatchString(job); broker != wantBroker {
			t.Errorf("FitzDown takes the job %q for a broker's: %v", job, broker)
		}
	}
}
