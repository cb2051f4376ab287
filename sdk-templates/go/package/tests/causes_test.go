package tests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

func TestOversizedBodyNamesItsSizeAndLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := fitztest.Start(t).Connect().Queue().Send(t.Context(), "queue://a/b/c", make([]byte, fitz.DefaultBodyMax+1), nil)
		const want = "the body has 16777217 bytes, but body_max is 16777216: send it as an attachment"
		if !errors.Is(err, fitz.ErrConfigInvalid) || !strings.Contains(err.Error(), want) {
			t.Error(err)
		}
	})
}

func TestTokenFileDefaultsToTheEnvironment(t *testing.T) {
	name := filepath.Join(t.TempDir(), "token")
	t.Setenv("FITZ_TOKEN_FILE", name)
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t, fitztest.WithTokens())
		token := b.Mint(fitztest.Claims{Permissions: []string{"lease://**#read"}})
		b.ConnectTo(b.TokenURL(), fitz.WithToken(token)) // an option wins, so the missing file does no harm
		if err := os.WriteFile(name, []byte(token), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := b.ConnectTo(b.TokenURL()).Lease().Query(t.Context(), route); err != nil {
			t.Error(err)
		}
	})
}

// cutConn ends inside the first large WebSocket frame, after its header and kept bytes of its payload.
type cutConn struct {
	net.Conn
	kept    int
	pending []byte
	cut     bool
}

func (c *cutConn) Read(p []byte) (int, error) {
	if len(c.pending) == 0 {
		if c.cut {
			return 0, io.EOF
		}
		buf := make([]byte, 1<<16)
		n, err := c.Conn.Read(buf)
		if err != nil {
			return 0, err
		}
		if n > 2000 {
			n, c.cut = 4+c.kept, true
		}
		c.pending = buf[:n]
	}
	n := copy(p, c.pending)
	c.pending = c.pending[n:]
	return n, nil
}

func TestWebSocketCutInsideAFrameIsALostConnection(t *testing.T) {
	for _, kept := range []int{0, 100, 512} {
		t.Run(fmt.Sprint(kept), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := fitztest.Start(t, fitztest.WithWebSocket())
				c := b.Connect(fitz.WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
					conn, err := b.Dial(ctx, network, address)
					return &cutConn{Conn: conn, kept: kept}, err
				}))
				if _, err := c.Queue().Send(t.Context(), "queue://a/b/c", make([]byte, 3000), nil); err != nil {
					t.Fatal(err)
				}
				_, err := c.Queue().Receive(t.Context(), "queue://a/b/c", nil)
				wantCode(t, err, fitz.ErrConnLost)
			})
		})
	}
}
