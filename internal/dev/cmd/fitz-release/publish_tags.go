package main

import "strings"

// tagPrefixes has one entry for each Go module that users import. A module in a folder is versioned by its own tag.
var tagPrefixes = []string{"", "generated/go/fitzotel/", "generated/go/fitzwatermill/", "tools/zmq/"}

// planTags pushes the missing tags together. It never moves a tag, because Go's checksum database pins its content.
func (p *publisher) planTags(remote string) ([]upload, error) {
	commit, err := output(p.ctx, p.root, nil, "git", "rev-parse", "HEAD")
	if err != nil {
		return nil, err
	}
	listing, err := output(p.ctx, p.root, nil, "git", "ls-remote", "--tags", "--", remote)
	if err != nil {
		return nil, err
	}
	tagged := map[string]string{}
	for line := range strings.Lines(listing) {
		object, ref, _ := strings.Cut(strings.TrimSpace(line), "\t")
		tagged[strings.TrimSuffix(ref, "^{}")] = object // an annotated tag's commit follows the tag's own line
	}
	var missing, refspecs []string
	for _, prefix := range tagPrefixes {
		tag := prefix + "v" + version
		published, err := p.isPublished("tag "+tag, tagged["refs/tags/"+tag], commit)
		if err != nil {
			return nil, err
		}
		if !published {
			missing, refspecs = append(missing, tag), append(refspecs, commit+":refs/tags/"+tag)
		}
	}
	if missing == nil {
		return nil, nil
	}
	git := tool{name: "git", dir: p.root}
	push := func(mode string) func() error {
		return git.later(p.ctx, append([]string{"push", mode, "--atomic", "--no-follow-tags", "--", remote}, refspecs...)...)
	}
	return []upload{{"the tags " + strings.Join(missing, ", "), push("--dry-run"), push("--quiet")}}, nil
}
