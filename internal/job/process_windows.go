package job

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/windows"
)

// jobListAttribute is PROC_THREAD_ATTRIBUTE_JOB_LIST.
const jobListAttribute = 0x0002000d

// createProcess starts a program as a new process group that is a member of a job object from its creation. Package
// os can only add a process afterwards, which would leave it behind if this process were killed in between.
func createProcess(object windows.Handle, program, line string, o Options) (process windows.Handle, id uint32, err error) {
	if len(o.ExtraFiles) > 0 {
		return 0, 0, errors.ErrUnsupported
	}
	program16, programErr := windows.UTF16PtrFromString(program)
	line16, lineErr := windows.UTF16PtrFromString(line)
	environment, environmentErr := environmentBlock(o.Env)
	if err := errors.Join(programErr, lineErr, environmentErr); err != nil {
		return 0, 0, err
	}
	var standard [3]windows.Handle
	for i, file := range []*os.File{o.Stdin, o.Stdout, o.Stderr} {
		if standard[i], err = inheritable(file); err != nil {
			return 0, 0, err
		}
		defer windows.CloseHandle(standard[i])
	}
	attributes, err := windows.NewProcThreadAttributeList(2)
	if err != nil {
		return 0, 0, err
	}
	defer attributes.Delete()
	err = errors.Join( // without the first, the command would inherit the pipes of commands that start at the same time
		attributes.Update(windows.PROC_THREAD_ATTRIBUTE_HANDLE_LIST, unsafe.Pointer(&standard), unsafe.Sizeof(standard)),
		attributes.Update(jobListAttribute, unsafe.Pointer(&object), unsafe.Sizeof(object)))
	if err != nil {
		return 0, 0, err
	}
	startup := windows.StartupInfoEx{ProcThreadAttributeList: attributes.List()}
	startup.Cb, startup.Flags = uint32(unsafe.Sizeof(startup)), windows.STARTF_USESTDHANDLES
	startup.StdInput, startup.StdOutput, startup.StdErr = standard[0], standard[1], standard[2]
	const flags = windows.CREATE_NEW_PROCESS_GROUP | windows.CREATE_UNICODE_ENVIRONMENT | windows.EXTENDED_STARTUPINFO_PRESENT
	var created windows.ProcessInformation
	err = windows.CreateProcess(program16, line16, nil, nil, true, flags, &environment[0], nil, &startup.StartupInfo, &created)
	if err != nil {
		return 0, 0, err
	}
	_ = windows.CloseHandle(created.Thread) // it is not used
	return created.Process, created.ProcessId, nil
}

// inheritable returns a handle of a file that a child can inherit. For nil, or for a standard handle that this process
// lacks, as a service does, it opens the null device.
func inheritable(file *os.File) (handle windows.Handle, err error) {
	if file == nil || file.Fd() == 0 {
		if file, err = os.OpenFile(os.DevNull, os.O_RDWR, 0); err != nil {
			return 0, err
		}
		defer file.Close()
	}
	self := windows.CurrentProcess()
	err = windows.DuplicateHandle(self, windows.Handle(file.Fd()), self, &handle, 0, true, windows.DUPLICATE_SAME_ACCESS)
	return handle, err
}

// environmentBlock encodes variables as CreateProcess wants them: sorted, and each name once, whatever its case.
func environmentBlock(variables []string) (block []uint16, err error) {
	if slices.ContainsFunc(variables, func(v string) bool { return strings.Contains(v, "\x00") }) {
		return nil, errors.New("an environment variable contains NUL")
	}
	variables = (&exec.Cmd{Env: variables}).Environ() // the last value wins, and SYSTEMROOT is added
	name := func(variable string) string {
		name, _, _ := strings.Cut(variable, "=")
		return strings.ToUpper(name)
	}
	slices.SortStableFunc(variables, func(a, b string) int { return strings.Compare(name(a), name(b)) })
	for _, variable := range variables {
		encoded, err := windows.UTF16FromString(variable)
		if err != nil {
			return nil, err
		}
		block = append(block, encoded...)
	}
	return append(block, 0), nil
}
