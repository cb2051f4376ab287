//go:build unix

package amqp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func TestMain(m *testing.M) { connecttest.Main(m, Kind) }

// install returns the directory of rabbitmq-server, erl and epmd, which micromamba installs at the first use. It
// ignores a RabbitMQ of the system, whose scripts run it as another user and with that user's data.
func install(t testing.TB) string {
	prefix := testtool.Downloads(t, "rabbitmq", func(dir string) *exec.Cmd {
		micromamba := testtool.Require(t, "micromamba")
		return exec.Command(micromamba, "create", "-y", "-q", "-p", dir, "-c", "conda-forge", "rabbitmq-server=4.2")
	})
	return filepath.Join(prefix, "bin")
}

type server struct {
	*connecttest.Process
	address string

	mu      sync.Mutex
	conn    *amqp.Connection
	channel *amqp.Channel
}

// startServer starts RabbitMQ with further lines of configuration, and an epmd of its own. All listen on loopback.
func startServer(t testing.TB, config string) *server {
	bin, dir := install(t), t.TempDir()
	port := func(address string) string {
		_, port, _ := net.SplitHostPort(address)
		return port
	}
	s, epmd := &server{address: connecttest.Address(t)}, "127.0.0.1:"+port(connecttest.Address(t))
	connecttest.StartServer(t, epmd, filepath.Join(bin, "epmd"), "-address", "127.0.0.1", "-port", port(epmd))
	config = "listeners.tcp.1 = " + s.address + "\ndefault_user = u\ndefault_pass = p\n" + config
	args := []string{filepath.Join(bin, "rabbitmq-server")}
	s.Process = &connecttest.Process{Address: s.address, Args: args, Env: []string{
		"PATH=" + bin + string(os.PathListSeparator) + os.Getenv("PATH"),
		"HOME=" + dir,
		"ERL_EPMD_ADDRESS=127.0.0.1",
		"ERL_EPMD_PORT=" + port(epmd),
		"ERL_AFLAGS=-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}" +
			" +sbwt none +sbwtdcpu none +sbwtdio none", // no busy waiting
		"ERL_CRASH_DUMP_SECONDS=0",
		"RABBITMQ_NODENAME=fitz@localhost",
		"RABBITMQ_DIST_PORT=" + port(connecttest.Address(t)),
		"RABBITMQ_CONFIG_FILE=" + kindtest.Write(t, dir, "rabbitmq.conf", config),
		"RABBITMQ_ENABLED_PLUGINS_FILE=" + kindtest.Write(t, dir, "plugins", "[rabbitmq_auth_mechanism_ssl]."),
		"RABBITMQ_MNESIA_BASE=" + dir,
		"RABBITMQ_LOG_BASE=" + dir,
		"RABBITMQ_LOGS=-",
		"RABBITMQ_FEATURE_FLAGS=-khepri_db", // that metadata store compiles code for seconds at each start
		"RUNNING_UNDER_SYSTEMD=true",        // the script then becomes the server, and leaves no child behind when it is killed
	}}
	s.Launch(t)
	t.Cleanup(func() {
		if s.conn != nil {
			s.conn.Close()
		}
	})
	kindtest.Eventually(t, func(context.Context) error {
		_, err := s.open()
		return err
	})
	return s
}

// eval evaluates Erlang expressions in the server, as an operator's commands do.
func (s *server) eval(t testing.TB, expressions string) {
	t.Helper()
	command := exec.Command(filepath.Join(filepath.Dir(s.Args[0]), "rabbitmqctl"), "eval", expressions+".")
	command.Env = s.Env
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", expressions, err, output)
	}
}

func (s *server) url() string { return `url: "amqp://` + s.address + `", username: u, password: p` }

func (s *server) direct() kindtest.Direct { return kindtest.Direct{Kind: Kind, Endpoint: s.url()} }

// open returns a channel with confirms, and connects again if the last one has closed.
func (s *server) open() (*amqp.Channel, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.channel != nil && !s.channel.IsClosed() {
		return s.channel, nil
	}
	if s.conn == nil || s.conn.IsClosed() {
		conn, err := amqp.Dial(fmt.Sprintf("amqp://u:p@%s/", s.address))
		if err != nil {
			return nil, err
		}
		s.conn = conn
	}
	channel, err := s.conn.Channel()
	if err == nil {
		err = channel.Confirm(false)
	}
	if err == nil {
		s.channel = channel
	}
	return channel, err
}

func (s *server) do(t testing.TB, request func(*amqp.Channel) error) {
	t.Helper()
	channel, err := s.open()
	kindtest.Check(t, err)
	kindtest.Check(t, request(channel))
}

var quorum = amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum}

func (s *server) declare(t testing.TB, queue string, arguments amqp.Table) {
	t.Helper()
	s.do(t, func(channel *amqp.Channel) error {
		_, err := channel.QueueDeclare(queue, true, false, false, false, arguments)
		return err
	})
}

func (s *server) delete(t testing.TB, queue string) {
	t.Helper()
	s.do(t, func(channel *amqp.Channel) error {
		_, err := channel.QueueDelete(queue, false, false, false)
		return err
	})
}

// publish returns once the server has confirmed a persistent message.
func (s *server) publish(ctx context.Context, queue string, m amqp.Publishing) error {
	channel, err := s.open()
	if err != nil {
		return err
	}
	m.DeliveryMode = amqp.Persistent
	confirm, err := channel.PublishWithDeferredConfirm("", queue, false, false, m)
	if err != nil {
		return err
	}
	if acked, err := confirm.WaitContext(ctx); !acked {
		return errors.Join(errors.New("not confirmed"), err)
	}
	return nil
}
