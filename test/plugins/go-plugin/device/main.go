// A device plugin with four fake GPUs. A device is unhealthy while a file named ID.broken exists in the configured folder.
package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"drover.test/plugins/common"
	"drover.test/plugins/generated/base"
	pb "drover.test/plugins/generated/device"
	"drover.test/plugins/generated/structs"
)

var ids = []string{"gpu-0", "gpu-1", "gpu-2", "gpu-3"}

type devices struct {
	pb.UnimplementedDevicePluginServer
	config struct {
		Folder string `codec:"folder"`
	}
}

func (d *devices) Fingerprint(_ *pb.FingerprintRequest, stream pb.DevicePlugin_FingerprintServer) error {
	for ; ; time.Sleep(100 * time.Millisecond) {
		group := &pb.DeviceGroup{Vendor: "acme", DeviceType: "gpu", DeviceName: "a1", Attributes: map[string]*structs.Attribute{
			"memory": {Value: &structs.Attribute_IntVal{IntVal: 16}, Unit: "GiB"},
			"cooled": {Value: &structs.Attribute_BoolVal{BoolVal: true}},
		}}
		for _, id := range ids {
			reason, err := os.ReadFile(filepath.Join(d.config.Folder, id+".broken"))
			group.Devices = append(group.Devices, &pb.DetectedDevice{Id: id, Healthy: err != nil, HealthDescription: string(reason)})
		}
		if err := stream.Send(&pb.FingerprintResponse{DeviceGroup: []*pb.DeviceGroup{group}}); err != nil {
			return err
		}
	}
}

// Reserve offers /dev/zero under the name of each device, and the configured folder as /opt/acme.
func (d *devices) Reserve(_ context.Context, request *pb.ReserveRequest) (*pb.ReserveResponse, error) {
	reservation := &pb.ContainerReservation{
		Envs:   map[string]string{"ACME_DEVICES": strings.Join(request.DeviceIds, ",")},
		Mounts: []*pb.Mount{{HostPath: d.config.Folder, TaskPath: "/opt/acme", ReadOnly: true}},
	}
	for _, id := range request.DeviceIds {
		reservation.Devices = append(reservation.Devices, &pb.DeviceSpec{HostPath: "/dev/zero", TaskPath: "/dev/" + id, Permissions: "rw"})
	}
	return &pb.ReserveResponse{ContainerRes: reservation}, nil
}

func (d *devices) Stats(request *pb.StatsRequest, stream pb.DevicePlugin_StatsServer) error {
	for ; ; time.Sleep(request.CollectionInterval.AsDuration()) {
		group := &pb.DeviceGroupStats{Vendor: "acme", Type: "gpu", Name: "a1", InstanceStats: map[string]*pb.DeviceStats{}}
		used := &structs.StatValue{IntNumeratorVal: wrapperspb.Int64(0), IntDenominatorVal: wrapperspb.Int64(16), Unit: "GiB"}
		for _, id := range ids {
			details := &structs.StatObject{Attributes: map[string]*structs.StatValue{"Memory": used}}
			group.InstanceStats[id] = &pb.DeviceStats{Summary: used, Stats: details, Timestamp: timestamppb.Now()}
		}
		if err := stream.Send(&pb.StatsResponse{Groups: []*pb.DeviceGroupStats{group}}); err != nil {
			return err
		}
	}
}

func main() {
	d := &devices{}
	common.Serve(&common.Base{
		Kind:   base.PluginType_DEVICE,
		Name:   "acme-gpu",
		Schema: common.Object(common.Members{"folder": common.Attr("folder", "string", true)}),
		Configure: func(request *base.SetConfigRequest) error {
			return common.Decode(request.MsgpackConfig, cty.Object(map[string]cty.Type{"folder": cty.String}), &d.config)
		},
	}, func(server *grpc.Server) { pb.RegisterDevicePluginServer(server, d) })
}
