package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"drover.test/plugins/common"
	pb "drover.test/plugins/generated/driver"
	"drover.test/plugins/generated/structs"
)

// The shell around a task records its pid and its exit status, so that any process of the driver can find them.
const wrapper = `sh -c "$1" >"$2" 2>"$3" & echo $! >"$0.pid"; wait $!; echo $? >"$0.exit"`

var signals = map[string]syscall.Signal{"": syscall.SIGTERM, "SIGKILL": syscall.SIGKILL, "SIGUSR1": syscall.SIGUSR1}

type task struct {
	config *pb.TaskConfig
	// files is the common beginning of the paths that the wrapper writes. It is the driver's state in the handle.
	files string
}

func (t task) number(suffix string) (int, error) {
	text, _ := os.ReadFile(t.files + suffix)
	return strconv.Atoi(strings.TrimSpace(string(text)))
}

func (t task) await(ctx context.Context, suffix string) (int, error) {
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		if number, err := t.number(suffix); err == nil {
			return number, nil
		}
	}
	return 0, ctx.Err()
}

func (t task) signal(signal syscall.Signal) error {
	pid, err := t.number(".pid")
	if _, running := t.number(".exit"); err != nil || running == nil {
		return err
	}
	return syscall.Kill(pid, signal)
}

func (t task) command(ctx context.Context, words ...string) *exec.Cmd {
	if network := t.config.NetworkIsolationSpec; network != nil {
		words = append([]string{"ip", "netns", "exec", network.Labels["namespace"]}, words...)
	}
	command := exec.CommandContext(ctx, words[0], words[1:]...)
	command.Dir = filepath.Dir(t.files)
	for key, value := range t.config.Env {
		command.Env = append(command.Env, key+"="+value)
	}
	return command
}

func (d *driver) find(id string) (task, error) {
	if found, ok := d.tasks.Load(id); ok {
		return found.(task), nil
	}
	return task{}, errors.New("task not found for given id")
}

func (d *driver) StartTask(ctx context.Context, request *pb.StartTaskRequest) (*pb.StartTaskResponse, error) {
	given := request.Task
	var config taskConfig
	if err := common.Decode(given.MsgpackDriverConfig, taskType, &config); err != nil {
		return nil, err
	}
	if config.Busy {
		refusal, _ := status.New(codes.FailedPrecondition, "the driver is busy").WithDetails(&structs.RecoverableError{Recoverable: true})
		return nil, refusal.Err()
	}
	t := task{given, filepath.Join(given.AllocDir, given.Name, filepath.Base(given.Id))}
	os.Remove(t.files + ".pid")
	os.Remove(t.files + ".exit")
	command := t.command(context.Background(), "sh", "-c", wrapper, t.files, config.Script, given.StdoutPath, given.StderrPath)
	seen, _ := json.Marshal(map[string]any{"DeviceEnv": given.DeviceEnv, "Devices": given.Devices, "Mounts": given.Mounts})
	command.Env = append(command.Env, "SEEN_DEVICES="+string(seen), fmt.Sprint("SEEN_CONFIG=", config.Weight, config.Serial, config.Labels))
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := command.Start(); err != nil {
		return nil, err
	}
	go command.Wait()
	d.tasks.Store(given.Id, t)
	d.events <- &pb.DriverTaskEvent{TaskId: given.Id, Message: "Unpacking the script"}
	if config.Hang {
		<-ctx.Done()
	}
	_, err := t.await(ctx, ".pid")
	return &pb.StartTaskResponse{Handle: &pb.TaskHandle{Version: 1, Config: given, DriverState: []byte(t.files)}}, err
}

func (d *driver) RecoverTask(_ context.Context, request *pb.RecoverTaskRequest) (*pb.RecoverTaskResponse, error) {
	t := task{request.Handle.Config, string(request.Handle.DriverState)}
	pid, _ := t.number(".pid")
	// The file is empty for a process that has ended but has not been reaped.
	if running, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); len(running) == 0 {
		if _, err := t.number(".exit"); err != nil {
			return nil, errors.New("the process is gone")
		}
	}
	d.tasks.Store(request.TaskId, t)
	return &pb.RecoverTaskResponse{}, nil
}

func (d *driver) WaitTask(ctx context.Context, request *pb.WaitTaskRequest) (*pb.WaitTaskResponse, error) {
	t, err := d.find(request.TaskId)
	if err != nil {
		return nil, err
	}
	code, err := t.await(ctx, ".exit")
	return &pb.WaitTaskResponse{Result: &pb.ExitResult{ExitCode: int32(code)}}, err
}

func (d *driver) StopTask(ctx context.Context, request *pb.StopTaskRequest) (*pb.StopTaskResponse, error) {
	t, err := d.find(request.TaskId)
	if err != nil {
		return nil, err
	}
	t.signal(signals[request.Signal])
	patience, cancel := context.WithTimeout(ctx, request.Timeout.AsDuration())
	defer cancel()
	t.await(patience, ".exit")
	return &pb.StopTaskResponse{}, t.signal(syscall.SIGKILL)
}

func (d *driver) DestroyTask(_ context.Context, request *pb.DestroyTaskRequest) (*pb.DestroyTaskResponse, error) {
	t, err := d.find(request.TaskId)
	if err != nil {
		return nil, err
	}
	t.signal(syscall.SIGKILL)
	d.tasks.Delete(request.TaskId)
	return &pb.DestroyTaskResponse{}, os.WriteFile(filepath.Join(filepath.Dir(t.files), "destroyed"), nil, 0o644)
}

func (d *driver) SignalTask(_ context.Context, request *pb.SignalTaskRequest) (*pb.SignalTaskResponse, error) {
	t, err := d.find(request.TaskId)
	if err != nil {
		return nil, err
	}
	return &pb.SignalTaskResponse{}, t.signal(signals[request.Signal])
}

// TaskStats reports fixed numbers, so that the tests can compare what arrives at the API.
func (d *driver) TaskStats(request *pb.TaskStatsRequest, stream pb.Driver_TaskStatsServer) error {
	usage := &pb.TaskResourceUsage{Cpu: &pb.CPUUsage{UserMode: 30, SystemMode: 10, Percent: 40}, Memory: &pb.MemoryUsage{Rss: 5 << 20}}
	for ; ; time.Sleep(request.CollectionInterval.AsDuration()) {
		if _, err := d.find(request.TaskId); err != nil {
			return err
		}
		if err := stream.Send(&pb.TaskStatsResponse{Stats: &pb.TaskStats{AggResourceUsage: usage}}); err != nil {
			return err
		}
	}
}
