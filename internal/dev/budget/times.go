package budget

import (
	"encoding/json"
	"fmt"
	"os"
)

// Times holds the seconds that tests took, by their package's import path and their name, with a space between.
type Times map[string]float64

// Save writes the times to a file.
func (t Times) Save(file string) error {
	text, err := json.Marshal(t)
	if err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}

// LoadTimes reads what Save has written.
func LoadTimes(file string) (t Times, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &t); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return t, nil
}
