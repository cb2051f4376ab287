// Package backlogtest fills a real fitzd that has its default limits, as a weekend without workers does. The tests run
// on Linux, which reports the peak memory of a process. With -full they have the sizes of real machines.
package backlogtest
