package kubetest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// workerVariable makes the test program the recipe's worker.
const workerVariable = "FITZ_TEST_WORKER"

const mailQueue = "queue://acme/mail/welcome"

// runWorker runs jobs that last until the process gets SIGTERM, so that only a drain completes them.
func runWorker() int {
	terminated, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	handle := func(ctx context.Context, m *fitz.QueueMessage) error {
		fmt.Println("started", m.ID)
		<-terminated.Done()
		return ctx.Err()
	}
	client, err := fitz.Connect(context.Background(), "", fitz.WithWaitForBroker())
	if err == nil {
		_, err = client.Queue().Consume(context.Background(), "queue://acme/mail/*", handle, &fitz.ConsumeOptions{Concurrency: 8})
	}
	if err == nil {
		err = client.RunUntilSignal(terminated)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// scaler does what the recipe tells KEDA to do.
type scaler struct {
	*namespace
	deployment, token string
	trigger           map[string]string
}

// applyRecipe applies the recipe's Deployment, and reads the objects that are for KEDA.
func (n *namespace) applyRecipe() *scaler {
	n.Helper()
	objects := parseObjects(n, read(n, root+"/deploy/keda/worker.yaml"))
	var scaled struct {
		Spec struct {
			ScaleTargetRef  struct{ Name string }
			MinReplicaCount int
			Triggers        []struct {
				Type              string
				AuthenticationRef struct{ Name string }
				Metadata          map[string]string
			}
		}
	}
	var authentication struct {
		Spec struct {
			SecretTargetRef []struct{ Parameter, Name, Key string }
		}
	}
	find(n, objects, "ScaledObject", "mail-worker", &scaled)
	trigger := scaled.Spec.Triggers[0]
	find(n, objects, "TriggerAuthentication", trigger.AuthenticationRef.Name, &authentication)
	ref := authentication.Spec.SecretTargetRef[0]
	if trigger.Type != "metrics-api" || trigger.Metadata["authMode"] != "bearer" || ref.Parameter != "token" || scaled.Spec.MinReplicaCount != 0 {
		n.Fatalf("this test cannot stand in for %+v with %+v", scaled, ref)
	}
	s := &scaler{n, scaled.Spec.ScaleTargetRef.Name, string(n.secrets()[ref.Name].Data[ref.Key]), trigger.Metadata}
	deployment := find(n, objects, "Deployment", s.deployment, &struct{}{})
	deployment["spec"].(object)["replicas"] = 0
	n.apply(deployment)
	return s
}

// demand makes the recipe's query.
func (s *scaler) demand() int {
	s.Helper()
	var answer map[string]int
	s.must(json.Unmarshal([]byte(s.awaitStatus(http.StatusOK, http.MethodGet, s.trigger["url"], s.token)), &answer))
	value, found := answer[s.trigger["valueLocation"]]
	if !found {
		s.Fatalf("%v has no %s", answer, s.trigger["valueLocation"])
	}
	return value
}

func (s *scaler) expectDemand(want int, when string) {
	s.Helper()
	if got := s.demand(); got != want {
		s.Fatalf("the demand is %d %s, want %d", got, when, want)
	}
}

// scale sets the workers that a demand calls for.
func (s *scaler) scale(demand int) {
	s.Helper()
	target, err := strconv.Atoi(s.trigger["targetValue"])
	s.must(err)
	replicas := object{"spec": object{"replicas": (demand + target - 1) / target}}
	s.must(s.do(s.Context(), http.MethodPatch, s.path("Deployment", s.deployment)+"/scale", replicas, nil))
}

// followRecipe scales workers from zero and back, while they run jobs.
func (n *namespace) followRecipe(jwt string) {
	const jobs = 10
	n.createSecret("mail-worker", map[string][]byte{"token": []byte(jwt)})
	s, queue := n.applyRecipe(), n.connect(jwt).Queue()
	s.expectDemand(0, "of an unused queue")
	n.must(queue.Pause(n.Context(), mailQueue, nil))
	_, err := queue.SendMany(n.Context(), mailQueue, make([]fitz.QueueEntry, jobs), nil)
	n.must(err)
	s.expectDemand(0, "of a paused queue")

	admin, _, _ := strings.Cut(s.trigger["url"], "/demand")
	n.awaitStatus(http.StatusForbidden, http.MethodPost, admin+"/resume?family=1&route="+mailQueue, s.token)
	n.awaitStatus(http.StatusForbidden, http.MethodGet, admin+"/messages?family=1&route="+mailQueue, s.token)
	n.awaitStatus(http.StatusUnauthorized, http.MethodGet, s.trigger["url"], "")

	n.must(queue.Resume(n.Context(), mailQueue, nil))
	s.expectDemand(jobs, "with ready jobs")
	s.scale(s.demand())
	started := func() int { return strings.Count(strings.Join(n.logsOf(s.deployment), ""), "started") }
	await(n, "two workers to run all jobs", func() bool { return started() >= jobs })
	s.expectDemand(jobs, "with running jobs")

	s.scale(0)
	await(n, "the workers to complete their jobs and exit", func() bool {
		var pods struct{ Items []pod }
		n.must(n.do(n.Context(), http.MethodGet, n.path("Pod", "")+"?labelSelector=app.kubernetes.io/name="+s.deployment, nil, &pods))
		return len(pods.Items) == 0
	})
	s.expectDemand(0, "after the drain")
}
