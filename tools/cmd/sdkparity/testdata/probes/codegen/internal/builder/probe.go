package builder

import "fmt"

// init prints the keys of the build file, and what sample files resolve to.
func init() {
	for _, key := range configKeys {
		fmt.Printf("key\t%s %s\n", ConfigFile, key)
	}
	for _, text := range []string{
		`{fitz: 1.2.3, domains: [spec/domains/a.yaml, ./spec/domains/b-c.yaml]}`,
		`{fitz: v1.2.3-rc.1, domains: null}`,
		`{fitz: 1.2.3, source: "git@git.example:fitz", domains: []}`,
		`{fitz: 1.2.3, source: "archives/fitz-{version}.tar.gz", domains: []}`,
		`{source: "https://git.example/fitz#main", domains: []}`,
		`{source: ../fitz, domains: ['spec\domains\a.yaml']}`,
	} {
		c, err := parseConfig(ConfigFile, []byte(text))
		result := fmt.Sprint(err)
		if err == nil {
			result = fmt.Sprintf("version %q of %s with %v", c.source().Version, c.source().Location, c.Domains)
		}
		fmt.Printf("sample\t%s %s\t%s\n", ConfigFile, text, result)
	}
}
