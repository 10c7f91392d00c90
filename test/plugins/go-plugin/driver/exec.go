package main

import (
	"context"
	"fmt"
	"sync"

	pb "drover.test/plugins/generated/driver"
)

func (d *driver) ExecTask(ctx context.Context, request *pb.ExecTaskRequest) (*pb.ExecTaskResponse, error) {
	t, err := d.find(request.TaskId)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, request.Timeout.AsDuration())
	defer cancel()
	command := t.command(ctx, request.Command...)
	command.Env = append(command.Env, "CALLED_BY=ExecTask")
	output, _ := command.Output()
	return &pb.ExecTaskResponse{Stdout: output, Result: &pb.ExitResult{ExitCode: int32(command.ProcessState.ExitCode())}}, nil
}

type sender func(*pb.ExecTaskStreamingIOOperation) error

func (send sender) Write(data []byte) (int, error) {
	return len(data), send(&pb.ExecTaskStreamingIOOperation{Data: data})
}

func (d *driver) ExecTaskStreaming(stream pb.Driver_ExecTaskStreamingServer) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	t, err := d.find(first.GetSetup().GetTaskId())
	if err != nil {
		return err
	}
	var turn sync.Mutex
	send := func(message *pb.ExecTaskStreamingResponse) error {
		turn.Lock()
		defer turn.Unlock()
		return stream.Send(message)
	}
	command := t.command(stream.Context(), first.Setup.Command...)
	command.Stdout = sender(func(data *pb.ExecTaskStreamingIOOperation) error {
		return send(&pb.ExecTaskStreamingResponse{Stdout: data})
	})
	command.Stderr = sender(func(data *pb.ExecTaskStreamingIOOperation) error {
		return send(&pb.ExecTaskStreamingResponse{Stderr: data})
	})
	// There is no real terminal. The command learns that one was asked for, and each size appears in its output.
	command.Env = append(command.Env, fmt.Sprint("WANTS_TERMINAL=", first.Setup.Tty))
	stdin, _ := command.StdinPipe()
	go func() {
		for message, err := stream.Recv(); err == nil; message, err = stream.Recv() {
			if size := message.TtySize; size != nil {
				fmt.Fprintf(command.Stdout, "%d rows, %d columns\n", size.Height, size.Width)
			}
			stdin.Write(message.GetStdin().GetData())
			if message.GetStdin().GetClose() {
				stdin.Close()
			}
		}
	}()
	if err := command.Start(); err != nil {
		return err
	}
	command.Wait()
	return send(&pb.ExecTaskStreamingResponse{Exited: true, Result: &pb.ExitResult{ExitCode: int32(command.ProcessState.ExitCode())}})
}
