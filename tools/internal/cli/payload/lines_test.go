package payload

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
)

// Lines that have come are handed over together, and none waits for a later one.
func TestLinesComeInBatches(t *testing.T) {
	input, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer input.Close()
	parsed, sizes := make(chan int, 2*linesAhead), []int{}
	_, _ = w.WriteString("first\n")
	err = ReadLines(t.Context(), input, BodyLines, func(number int, _ string) (int, error) {
		parsed <- number
		return number, nil
	}, func(batch []int) error {
		if sizes = append(sizes, len(batch)); len(sizes) == 1 {
			_, _ = w.WriteString(strings.Repeat("next\n", linesAhead+1))
			_ = w.Close()
			for <-parsed < linesAhead+2 { // those before this one are waiting
			}
		}
		return nil
	})
	if want := fmt.Sprint([]int{1, linesAhead, 1}); err != nil || fmt.Sprint(sizes) != want {
		t.Errorf("batches of %v, %v", sizes, err)
	}
}

func TestLinesOfOneWriteShareABatchHoweverSlowlyTheyAreParsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		input, w := io.Pipe()
		go func() { _, _ = io.WriteString(w, "a\nb\nc\nunfinished") }()
		var batches [][]string
		err := ReadLines(t.Context(), input, BodyLines, func(_ int, text string) (string, error) {
			synctest.Wait() // until the lines before this one have been received
			return text, nil
		}, func(batch []string) error {
			batches = append(batches, batch)
			return w.Close()
		})
		if got := fmt.Sprint(batches); err != nil || got != "[[a b c] [unfinished]]" {
			t.Errorf("batches %s, %v", got, err)
		}
	})
}
