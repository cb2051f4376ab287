package display

import "strings"

// Control sequences of ECMA-48 that every terminal knows.
const (
	cursorHome = "\x1b[H"
	ClearLine  = "\x1b[K"
	clearBelow = "\x1b[J"
	ClearAll   = "\x1b[2J"
	HideCursor = "\x1b[?25l"
	ShowCursor = "\x1b[?25h"
)

// Frame places lines on a cleared screen. The cursor stays on the last line, so that nothing scrolls.
func Frame(lines []string) string {
	return cursorHome + strings.Join(lines, ClearLine+"\r\n") + ClearLine + clearBelow
}
