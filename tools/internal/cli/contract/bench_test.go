//go:build unix

package contract

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/codegen/contract"
)

// largeContract returns a contract with a number of types, in groups of ten that have every kind of
// type and a queue.
func largeContract(types int) []byte {
	var declared, queues strings.Builder
	for group := range types / 10 {
		fmt.Fprintf(&declared, "  State%d: {enum: [new, in-progress, done, failed]}\n", group)
		fmt.Fprintf(&declared, `  Event%[1]d: {oneOf: [{$ref: "#/types/Item%[1]dN0"}, {$ref: "#/types/Item%[1]dN1"}], x-open: true}`+"\n", group)
		for i := range 8 {
			kind := fmt.Sprintf(`{$ref: "#/types/Event%d"}`, group)
			if i < 2 {
				kind = fmt.Sprintf("{const: kind%d}", i)
			}
			fmt.Fprintf(&declared, `  Item%[1]dN%[2]d:
    description: One of the many things that the application sends.
    type: object
    required: [kind, id, name]
    properties:
      kind: %[3]s
      id: {type: integer, format: int64}
      name: {type: string, description: What people call it.}
      sentAt: {type: string, format: date-time}
      state: {$ref: "#/types/State%[1]d"}
      counts: {type: object, additionalProperties: {type: number}}
      parts: {type: array, items: {$ref: "#/types/Item%[4]dN%[2]d"}}
`, group, i, kind, group/2)
		}
		fmt.Fprintf(&queues, `  work%[1]d: {route: "queue://large/work%[1]d/{state}", parameters: {state: State%[1]d}, job: Item%[1]dN7, policy: {rate: 5}}`+"\n", group)
	}
	return fmt.Appendf(nil, "contract: large\nformat: 1\ntypes:\n%squeues:\n%s", &declared, &queues)
}

// checkAndGenerate does the work of check, and of gen for every language.
func checkAndGenerate(t testing.TB, text []byte) {
	c, found := contract.Parse("large.yaml", text)
	if c != nil {
		found = checkNames(c)
	}
	if len(found) > 0 {
		t.Fatalf("%.1000s", found)
	}
	for _, backend := range backends {
		if _, err := backend.generate(c); err != nil {
			t.Fatal(err)
		}
	}
}

// Allocated bytes stand in for time, which depends on the machine's load.
func TestTenTimesTheTypesAllocateAtMostTwelveTimesAsMuch(t *testing.T) {
	allocated := func(types int) uint64 {
		text := largeContract(types)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		checkAndGenerate(t, text)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	if small, large := allocated(30), allocated(300); large > 12*small {
		t.Errorf("30 types allocate %d bytes, and 300 allocate %d", small, large)
	}
}

// cpuTime returns the CPU time that f takes in this process or in its children.
func cpuTime(b *testing.B, who int, f func()) time.Duration {
	used := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(who, &usage); err != nil {
			b.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	before := used()
	f()
	return used() - before
}

// BenchmarkContractAgainstFitzgen runs check, and gen for five languages, on 500 types: six processes.
// Its baseline is one "fitzgen check" of the protocol's spec, and the ratio should not exceed 1.
func BenchmarkContractAgainstFitzgen(b *testing.B) {
	dir := b.TempDir()
	execute := func(program string, args ...string) {
		cmd := exec.Command(program, args...)
		cmd.Dir = "../../../.."
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%s: %v\n%s", cmd, err, out)
		}
	}
	execute("go", "build", "-o", dir, "./codegen/cmd/fitzgen", "./tools/cmd/fitz")
	file, out := filepath.Join(dir, "large.yaml"), filepath.Join(dir, "out")
	if err := os.WriteFile(file, largeContract(500), 0o600); err != nil {
		b.Fatal(err)
	}
	var ours, baseline time.Duration
	for b.Loop() {
		baseline += cpuTime(b, syscall.RUSAGE_CHILDREN, func() { execute(filepath.Join(dir, "fitzgen"), "check") })
		ours += cpuTime(b, syscall.RUSAGE_CHILDREN, func() {
			execute(filepath.Join(dir, "fitz"), "contract", "check", "--file", file)
			for language := range backends {
				execute(filepath.Join(dir, "fitz"), "contract", "gen", "--file", file, "--language", language, "--out", out)
			}
		})
		if err := os.RemoveAll(out); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(ours.Milliseconds())/float64(b.N), "contract-cpu-ms")
	b.ReportMetric(float64(baseline.Milliseconds())/float64(b.N), "fitzgen-cpu-ms")
	b.ReportMetric(float64(ours)/float64(baseline), "ratio")
}

// BenchmarkContractGrowth compares 5,000 types with 500, without the constant cost of starting a
// process. The ratio should not exceed 12.
func BenchmarkContractGrowth(b *testing.B) {
	small, large := largeContract(500), largeContract(5000)
	var tenSmall, oneLarge time.Duration
	for b.Loop() {
		runtime.GC()
		tenSmall += cpuTime(b, syscall.RUSAGE_SELF, func() {
			for range 10 {
				checkAndGenerate(b, small)
			}
		})
		runtime.GC()
		oneLarge += cpuTime(b, syscall.RUSAGE_SELF, func() { checkAndGenerate(b, large) })
	}
	b.ReportMetric(float64(tenSmall.Milliseconds())/float64(10*b.N), "500-cpu-ms")
	b.ReportMetric(float64(oneLarge.Milliseconds())/float64(b.N), "5000-cpu-ms")
	b.ReportMetric(10*float64(oneLarge)/float64(tenSmall), "ratio")
}
