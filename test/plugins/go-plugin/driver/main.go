// A task driver that runs shell scripts. As in a real driver, its tasks outlive it, and a new process of the driver
// knows a task only after the agent has handed it the task's handle.
package main

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"github.com/zclconf/go-cty/cty"
	"google.golang.org/grpc"

	"drover.test/plugins/common"
	"drover.test/plugins/generated/base"
	pb "drover.test/plugins/generated/driver"
	"drover.test/plugins/generated/structs"
)

var name = flag.String("name", "shell", "the name of the driver")
var ownsNetwork = flag.Bool("own-network", false, "whether the driver creates the networks of groups")

type pluginConfig struct {
	Greeting string `codec:"greeting"`
	Pools    []struct {
		Size int `codec:"size"`
	} `codec:"pool"`
}

var pluginSchema = common.Object(common.Members{
	"greeting": common.Default(common.Attr("greeting", "string", false), `"hello"`),
	"pool":     common.BlockList("pool", common.Members{"size": common.Attr("size", "number", true)}),
})

var pluginType = cty.Object(map[string]cty.Type{
	"greeting": cty.String,
	"pool":     cty.List(cty.Object(map[string]cty.Type{"size": cty.Number})),
})

type taskConfig struct {
	Script string              `codec:"script"`
	Weight float64             `codec:"weight"`
	Serial int64               `codec:"serial"`
	Labels []map[string]string `codec:"labels"`
	// With Hang, StartTask starts the task but never answers. With Busy, it fails and suggests a retry.
	Hang bool `codec:"hang"`
	Busy bool `codec:"busy"`
}

var taskSchema = common.Object(common.Members{
	"script": common.Attr("script", "string", true),
	"weight": common.Default(common.Attr("weight", "number", false), "0.5"),
	"serial": common.Attr("serial", "number", false),
	"labels": common.Attr("labels", "list(map(string))", false),
	"hang":   common.Attr("hang", "bool", false),
	"busy":   common.Attr("busy", "bool", false),
})

var taskType = cty.Object(map[string]cty.Type{
	"script": cty.String, "weight": cty.Number, "serial": cty.Number,
	"labels": cty.List(cty.Map(cty.String)), "hang": cty.Bool, "busy": cty.Bool,
})

type driver struct {
	pb.UnimplementedDriverServer
	config pluginConfig
	tasks  sync.Map
	events chan *pb.DriverTaskEvent
}

func (d *driver) TaskConfigSchema(context.Context, *pb.TaskConfigSchemaRequest) (*pb.TaskConfigSchemaResponse, error) {
	return &pb.TaskConfigSchemaResponse{Spec: taskSchema}, nil
}

func (d *driver) Capabilities(context.Context, *pb.CapabilitiesRequest) (*pb.CapabilitiesResponse, error) {
	capabilities := &pb.DriverCapabilities{SendSignals: true, Exec: true, MustCreateNetwork: *ownsNetwork}
	if *ownsNetwork {
		capabilities.NetworkIsolationModes = []pb.NetworkIsolationSpec_NetworkIsolationMode{pb.NetworkIsolationSpec_GROUP}
	}
	return &pb.CapabilitiesResponse{Capabilities: capabilities}, nil
}

func (d *driver) Fingerprint(_ *pb.FingerprintRequest, stream pb.Driver_FingerprintServer) error {
	// A test creates this file to make the next process crash after it has been configured.
	if os.Remove(os.Args[0]+".crash") == nil {
		crash()
	}
	err := stream.Send(&pb.FingerprintResponse{
		Health:            pb.FingerprintResponse_HEALTHY,
		HealthDescription: "Healthy",
		Attributes: map[string]*structs.Attribute{
			"driver." + *name + ".greeting": {Value: &structs.Attribute_StringVal{StringVal: d.config.Greeting}},
			"driver." + *name + ".pools":    {Value: &structs.Attribute_IntVal{IntVal: int64(len(d.config.Pools))}},
		},
	})
	<-stream.Context().Done()
	return err
}

// crash exits once the agent waits for the plugin. A child keeps the sockets open for a moment, so that the agent sees
// the exit before any call fails.
func crash() {
	time.Sleep(time.Second)
	for descriptor := uintptr(3); descriptor < 64; descriptor++ {
		syscall.Syscall(syscall.SYS_FCNTL, descriptor, syscall.F_SETFD, 0)
	}
	exec.Command("sleep", "1").Start()
	os.Exit(2)
}

func (d *driver) TaskEvents(_ *pb.TaskEventsRequest, stream pb.Driver_TaskEventsServer) error {
	for event := range d.events {
		if err := stream.Send(event); err != nil {
			return err
		}
	}
	return nil
}

func (d *driver) CreateNetwork(_ context.Context, request *pb.CreateNetworkRequest) (*pb.CreateNetworkResponse, error) {
	namespace := "plugin-" + request.AllocId
	spec := &pb.NetworkIsolationSpec{Path: "/run/netns/" + namespace, Labels: map[string]string{"namespace": namespace}}
	return &pb.CreateNetworkResponse{IsolationSpec: spec, Created: true}, exec.Command("ip", "netns", "add", namespace).Run()
}

func (d *driver) DestroyNetwork(_ context.Context, request *pb.DestroyNetworkRequest) (*pb.DestroyNetworkResponse, error) {
	return &pb.DestroyNetworkResponse{}, exec.Command("ip", "netns", "delete", request.IsolationSpec.Labels["namespace"]).Run()
}

func main() {
	flag.Parse()
	d := &driver{events: make(chan *pb.DriverTaskEvent, 100)}
	common.Serve(&common.Base{
		Kind:   base.PluginType_DRIVER,
		Name:   *name,
		Schema: pluginSchema,
		Configure: func(request *base.SetConfigRequest) error {
			common.Log.Warn("configured", "first_port", request.NomadConfig.Driver.ClientMinPort)
			return common.Decode(request.MsgpackConfig, pluginType, &d.config)
		},
	}, func(server *grpc.Server) { pb.RegisterDriverServer(server, d) })
}
