package overview

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// Cluster is one node's view of its cluster in lines for people.
func Cluster(c adminapi.Cluster) []string {
	lines := []string{
		fmt.Sprintf("cluster %s, format %d, term %d, commit %d", orDash(c.ID), c.Format, c.Term, c.Commit),
		fmt.Sprintf("node %s is %s: %s", display.Text(c.Node), display.Text(c.State), health(c)),
		"",
	}
	rows := [][]string{{"NODE", "ROLE", "ADDRESS", "REACHABLE", "APPLIED", "LAG", "FREE", "VERSION"}}
	for _, n := range c.Nodes {
		rows = append(rows, []string{
			display.Text(n.Name), display.Text(n.Role), orDash(n.Address), yes(n.Reachable),
			number(n.Applied), number(n.Lag), display.Size(n.FreeBytes), orDash(n.Version)})
	}
	lines = append(lines, display.Table(rows)...)
	for _, n := range c.Nodes {
		if n.MissingFiles > 0 {
			lines = append(lines, fmt.Sprintf("attachment files missing on %s: %s", display.Text(n.Name), number(n.MissingFiles)))
		}
	}
	if c.NotReady != "" {
		lines = append(lines, fmt.Sprintf("node %s is not ready: %s", display.Text(c.Node), display.Text(c.NotReady)))
	}
	for _, r := range c.Refusals {
		lines = append(lines, "warning: "+display.Text(r.Message))
	}
	for _, d := range c.Differences {
		lines = append(lines, "warning: "+display.Text(d.Message))
	}
	if c.RetentionPaused {
		lines = append(lines, "warning: retention is paused, because no majority of the nodes has the leader's stream_retention")
	}
	return lines
}

// WithCluster adds a line about the cluster to the result of Lines, unless c is the zero value.
func WithCluster(lines []string, c adminapi.Cluster) []string {
	if c.State == "" {
		return lines
	}
	return slices.Insert(lines, slices.Index(lines, ""), "cluster   "+health(c))
}

// health names the leader and counts the reachable voters.
func health(c adminapi.Cluster) string {
	voters, reachable := 0, 0
	for _, n := range c.Nodes {
		if n.Role == adminapi.ClusterNodeRoleLeader || n.Role == adminapi.ClusterNodeRoleVoter {
			voters++
			if n.Reachable {
				reachable++
			}
		}
	}
	text := "no leader"
	if c.Leader != "" {
		text = display.Text(c.Leader) + " leads"
	}
	text += fmt.Sprintf(", %d of %d voters reachable", reachable, voters)
	if !c.Quorum {
		text += ", no quorum"
	}
	return text
}

func orDash(text string) string { return display.Text(cmp.Or(text, "-")) }
