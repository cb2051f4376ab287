package main

import (
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/internal/devtoken"
)

func TestRevokeListAndUndo(t *testing.T) {
	secret := secretFile(t, tokenSecret)
	s := newSite(t, "--auth", "token", "--hmac-secret-file", secret, "--family", "dev=1")
	mint := "token mint --family dev --subject mailer --permission kv://** --secret-file " + secret
	leaked, other := s.ok(mint, ""), s.ok(mint, "")
	var shown inspection
	s.object("token inspect "+strings.TrimSpace(leaked), &shown)
	admitted := func(token string) bool {
		t.Helper()
		code, _, errs := s.run("kv put kv://r/a/k key value --token-file "+fileWith(t, token), "")
		if code != exitOK && !strings.Contains(errs, "token revoked") {
			t.Fatal(errs)
		}
		return code == exitOK
	}

	s.steps(step{
		line: "token revoke @ --family 1 --id " + shown.ID, message: "a restart undoes",
		out: "revoked token id " + shown.ID + " in tenant 1 until it is undone; closed 0 sessions\n" + whatRemains + "\n",
	})
	if admitted(leaked) || !admitted(other) {
		t.Error("the id does not tell two minted JWTs apart")
	}
	s.ok("token revoke @ --family 1 --subject mailer --for 1h", "")
	if listed := s.ok("token revocations @", ""); admitted(other) || strings.Count(listed, "never") != 1 || !strings.Contains(listed, "mailer") {
		t.Error(listed)
	}
	s.steps(
		step{line: "token unrevoke @ --family 1 --subject mailer", out: "removed the revocation of subject mailer in tenant 1\n"},
		step{line: "token unrevoke @ --family 1 --subject mailer", code: exitFailure, message: "no such revocation"},
		step{line: "token revoke @ --family 1", code: exitUsage, message: "either --subject or --id"},
		step{line: "token revoke @ --family 1 --id a --subject b", code: exitUsage, message: "either --subject or --id"},
		step{line: "token revoke @ --family 1 --id eyJh.eyJz.c2ln", code: exitUsage, message: "a whole JWT"},
		step{line: "token revoke @ --id a", code: exitUsage, message: "--family"},
		step{line: "token revoke @ --family 2 --id a", code: exitUsage, message: "no tenant"},
		step{line: "token revoke @ --family 1 --id a --for 0s", code: exitUsage, message: "--for"},
	)
	if admitted(leaked) || !admitted(other) {
		t.Error("the wrong revocation is undone")
	}
}

func TestRevokedIDThatNoJWTHasIsReported(t *testing.T) {
	entra, err := devtoken.Mint([]byte(tokenSecret), devtoken.Claims{
		Subject: "mailer", Audience: []string{"fitz"}, Expires: time.Now().Add(time.Hour), Family: "dev",
		Permissions: []string{"kv://**"}, Extra: map[string]any{"uti": "q7Zk"},
	})
	if err != nil {
		t.Fatal(err)
	}
	secret := secretFile(t, tokenSecret)
	flags := []string{"--auth", "token", "--hmac-secret-file", secret, "--family", "dev=1"}
	put, revoke := "kv put kv://r/a/k key value --token-file ", "token revoke @ --family 1 --id q7Zk"
	expect := func(s *site, line string, want int, message string) {
		t.Helper()
		if code, _, errs := s.run(line, ""); code != want || !strings.Contains(errs, message) {
			t.Errorf("%s: exit %d: %s", line, code, errs)
		}
	}

	s := newSite(t, flags...)
	expect(s, revoke, exitOK, "has seen no JWT in tenant 1")
	s.ok(put+fileWith(t, entra), "")
	expect(s, revoke, exitFailure, "no JWT seen in tenant 1 had the claim jti")
	expect(s, revoke+" --json", exitFailure, "token_id_claim")
	s.ok(put+fileWith(t, s.ok("token mint --family dev --subject other --permission kv://** --secret-file "+secret, "")), "")
	expect(s, revoke, exitOK, "1 of 2 JWTs seen in tenant 1 lacked the claim jti")

	s = newSite(t, append(flags, "--token-id-claim", "uti")...)
	s.ok(put+fileWith(t, entra), "")
	expect(s, revoke, exitOK, "")
	if code, _, errs := s.run(put+fileWith(t, entra), ""); code == exitOK || !strings.Contains(errs, "token revoked") {
		t.Errorf("exit %d: %s", code, errs)
	}
	var shown inspection
	if s.object("token inspect --token-id-claim uti "+entra, &shown); shown.ID != "q7Zk" {
		t.Errorf("inspect shows the id %q", shown.ID)
	}
}
