// Command csi is a CSI plugin for the tests. Its volumes are files with an ext4 file system, which its controller
// attaches to loop devices. It refuses every call that the specification forbids in the current state, and appends
// the refusal to the file "violations".
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

var (
	root   = flag.String("root", "", "the folder that stands for the storage provider; all instances share it")
	nodeID = flag.String("node", "", "the name of this node")
)

type volume struct {
	Size int64
	// Devices holds the loop device of each node to which the volume is attached.
	Devices map[string]string
	// Staged holds the staging path on each node, and Published the node of each target path.
	Staged, Published map[string]string
}

type plugin struct {
	csi.UnimplementedIdentityServer
	csi.UnimplementedControllerServer
	csi.UnimplementedNodeServer
	Volumes map[string]*volume
	// Snapshots holds the source volume of each snapshot.
	Snapshots map[string]string
}

func main() {
	flag.Parse()
	socket := strings.TrimPrefix(os.Getenv("CSI_ENDPOINT"), "unix://")
	os.Remove(socket)
	listener, err := net.Listen("unix", socket)
	if err != nil {
		log.Fatal(err)
	}
	p := &plugin{}
	server := grpc.NewServer(grpc.UnaryInterceptor(p.withState))
	csi.RegisterIdentityServer(server, p)
	csi.RegisterControllerServer(server, p)
	csi.RegisterNodeServer(server, p)
	log.Fatal(server.Serve(listener))
}

// withState runs one call at a time across all instances, with the state that they share. While a file "hold-METHOD"
// exists, that method does its work and then reports a timeout, as if its answer had been lost.
func (p *plugin) withState(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	method := path.Base(info.FullMethod)
	if method == "Probe" || strings.Contains(method, "Get") {
		return handle(ctx, request)
	}
	password, _ := os.ReadFile(file("password"))
	if r, ok := request.(interface{ GetSecrets() map[string]string }); ok && r.GetSecrets()["password"] != string(password) {
		return nil, status.Errorf(codes.Unauthenticated, "wrong password %s", r.GetSecrets()["password"])
	}
	lock, err := os.Open(*root)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	for syscall.Flock(int(lock.Fd()), syscall.LOCK_EX) == syscall.EINTR {
	}
	p.Volumes, p.Snapshots = map[string]*volume{}, map[string]string{}
	if text, err := os.ReadFile(file("state.json")); err == nil {
		json.Unmarshal(text, p)
	}
	answer, err := handle(ctx, request)
	text, _ := json.Marshal(p)
	os.WriteFile(file("state.new"), text, 0o644)
	os.Rename(file("state.new"), file("state.json"))
	record("calls", strings.TrimSpace(method+" "+*nodeID))
	if _, missing := os.Stat(file("hold-" + method)); missing == nil {
		return nil, status.Error(codes.DeadlineExceeded, "the answer was lost")
	}
	return answer, err
}

func file(name string) string { return filepath.Join(*root, name) }

func record(name, line string) {
	if out, err := os.OpenFile(file(name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644); err == nil {
		fmt.Fprintln(out, line)
		out.Close()
	}
}

func violation(format string, values ...any) error {
	record("violations", fmt.Sprintf(format, values...))
	return status.Errorf(codes.FailedPrecondition, format, values...)
}

func run(words ...string) (string, error) {
	out, err := exec.Command(words[0], words[1:]...).CombinedOutput()
	if err != nil {
		return "", status.Errorf(codes.Internal, "%s: %v: %s", words[0], err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

func (p *plugin) find(id string) (*volume, error) {
	if v := p.Volumes[id]; v != nil {
		return v, nil
	}
	return nil, status.Errorf(codes.NotFound, "no volume %s", id)
}

func (*plugin) Probe(context.Context, *csi.ProbeRequest) (*csi.ProbeResponse, error) {
	return &csi.ProbeResponse{}, nil
}

func (*plugin) GetPluginInfo(context.Context, *csi.GetPluginInfoRequest) (*csi.GetPluginInfoResponse, error) {
	return &csi.GetPluginInfoResponse{Name: "loop.drover.test", VendorVersion: "1.0.0"}, nil
}

func (*plugin) GetPluginCapabilities(context.Context, *csi.GetPluginCapabilitiesRequest) (*csi.GetPluginCapabilitiesResponse, error) {
	answer := &csi.GetPluginCapabilitiesResponse{}
	for _, kind := range []csi.PluginCapability_Service_Type{
		csi.PluginCapability_Service_CONTROLLER_SERVICE,
		csi.PluginCapability_Service_VOLUME_ACCESSIBILITY_CONSTRAINTS,
	} {
		service := &csi.PluginCapability_Service_{Service: &csi.PluginCapability_Service{Type: kind}}
		answer.Capabilities = append(answer.Capabilities, &csi.PluginCapability{Type: service})
	}
	return answer, nil
}
