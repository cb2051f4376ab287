// Package windowstest tests fitzd.exe and fitz.exe together, as users run them. ./task test:windows runs it under Wine.
package windowstest
