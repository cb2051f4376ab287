package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// debRevision counts packages that were made of one version.
const debRevision = "1"

// debName is the file name of the Debian package of a target. Debian names the processors as Go does.
func debName(t target) string { return fmt.Sprintf("fitz_%s-%s_%s.deb", version, debRevision, t.arch) }

// debConfig is what nfpm reads beside the files of an archive.
//
//go:embed nfpm.yaml reload.sh stop.sh
var debConfig embed.FS

// debian makes the Debian package from the files of a target's archive, with the nfpm that tools/deps pins.
func debian(ctx context.Context, root string, t target, files []file, made time.Time) ([]byte, error) {
	const nfpmPackage = "github.com/goreleaser/nfpm/v2/cmd/nfpm"
	if _, err := output(ctx, filepath.Join(root, "tools", "deps"), nil, "go", "build", "-o", "../../.task/bin/", nfpmPackage); err != nil {
		return nil, err
	}
	nfpm, err := filepath.Abs(filepath.Join(root, ".task", "bin", "nfpm"))
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "fitz-release-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	files = slices.Clone(files)
	for i, f := range files {
		if strings.HasPrefix(f.name, "man/") {
			files[i] = file{f.name + ".gz", f.mode, gzipped(f.content)}
		}
	}
	if err := errors.Join(unpackTo(dir, files), os.CopyFS(dir, debConfig)); err != nil {
		return nil, err
	}
	environ := []string{"VERSION=" + version, "RELEASE=" + debRevision, "ARCH=" + t.arch,
		"SOURCE_DATE_EPOCH=" + strconv.FormatInt(made.Unix(), 10)}
	if _, err := output(ctx, dir, environ, nfpm, "package", "--target", "fitz.deb"); err != nil {
		return nil, fmt.Errorf("%s: %w", debName(t), err)
	}
	return os.ReadFile(filepath.Join(dir, "fitz.deb"))
}

func gzipped(content []byte) []byte {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestCompression) // fails only with an unknown level
	_, _ = w.Write(content)                               // into memory
	_ = w.Close()
	return b.Bytes()
}

// The ar format: a magic line, then members with a header of fixed columns, each at an even offset.
const (
	arMagic      = "!<arch>\n"
	arHeaderSize = 60
	arHeaderEnd  = "`\n"
)

// members reads an archive of the ar format.
func members(content []byte) ([]file, error) {
	rest, found := bytes.CutPrefix(content, []byte(arMagic))
	if !found {
		return nil, fmt.Errorf("no ar archive")
	}
	var files []file
	for len(rest) > 0 {
		if len(rest) < arHeaderSize || string(rest[arHeaderSize-len(arHeaderEnd):arHeaderSize]) != arHeaderEnd {
			return nil, fmt.Errorf("a header of the ar archive is broken")
		}
		size, err := strconv.Atoi(strings.TrimSpace(string(rest[48:58])))
		if err != nil || size < 0 || size > len(rest)-arHeaderSize {
			return nil, io.ErrUnexpectedEOF
		}
		files = append(files, file{strings.TrimSpace(string(rest[:16])), modeFile, rest[arHeaderSize : arHeaderSize+size]})
		rest = rest[min(arHeaderSize+size+size%2, len(rest)):]
	}
	return files, nil
}
