package main

import (
	"context"
	"os"
	"path/filepath"
	"syscall"

	"github.com/container-storage-interface/spec/lib/go/csi"
)

func unmount(path string) { syscall.Unmount(path, syscall.MNT_DETACH) }

func (*plugin) NodeGetInfo(context.Context, *csi.NodeGetInfoRequest) (*csi.NodeGetInfoResponse, error) {
	topology := &csi.Topology{Segments: map[string]string{"rack": "r1", "node": *nodeID}}
	return &csi.NodeGetInfoResponse{NodeId: *nodeID, MaxVolumesPerNode: 4, AccessibleTopology: topology}, nil
}

func (*plugin) NodeGetCapabilities(context.Context, *csi.NodeGetCapabilitiesRequest) (*csi.NodeGetCapabilitiesResponse, error) {
	answer := &csi.NodeGetCapabilitiesResponse{}
	for _, kind := range []csi.NodeServiceCapability_RPC_Type{
		csi.NodeServiceCapability_RPC_STAGE_UNSTAGE_VOLUME,
		csi.NodeServiceCapability_RPC_EXPAND_VOLUME,
	} {
		rpc := &csi.NodeServiceCapability_Rpc{Rpc: &csi.NodeServiceCapability_RPC{Type: kind}}
		answer.Capabilities = append(answer.Capabilities, &csi.NodeServiceCapability{Type: rpc})
	}
	return answer, nil
}

func (p *plugin) NodeStageVolume(_ context.Context, r *csi.NodeStageVolumeRequest) (*csi.NodeStageVolumeResponse, error) {
	v, err := p.find(r.VolumeId)
	if err != nil {
		return nil, err
	}
	device := v.Devices[*nodeID]
	if device == "" || device != r.PublishContext["device"] {
		return nil, violation("%s is staged on %s without being attached", r.VolumeId, *nodeID)
	}
	if known := v.Staged[*nodeID]; known == r.StagingTargetPath {
		return &csi.NodeStageVolumeResponse{}, nil
	} else if _, err := os.Stat(r.StagingTargetPath); known != "" || err != nil {
		return nil, violation("%s has a second staging path, or one that does not exist", r.VolumeId)
	}
	if r.VolumeCapability.GetBlock() != nil {
		v.Staged[*nodeID] = r.StagingTargetPath
		return &csi.NodeStageVolumeResponse{}, nil
	}
	if err := syscall.Mount(device, r.StagingTargetPath, r.VolumeCapability.GetMount().GetFsType(), 0, ""); err != nil {
		return nil, err
	}
	v.Staged[*nodeID] = r.StagingTargetPath
	return &csi.NodeStageVolumeResponse{}, os.Chmod(r.StagingTargetPath, 0o777)
}

func (p *plugin) NodePublishVolume(_ context.Context, r *csi.NodePublishVolumeRequest) (*csi.NodePublishVolumeResponse, error) {
	v, err := p.find(r.VolumeId)
	if err != nil {
		return nil, err
	}
	if v.Published[r.TargetPath] != "" {
		return &csi.NodePublishVolumeResponse{}, nil
	}
	if r.StagingTargetPath == "" || v.Staged[*nodeID] != r.StagingTargetPath {
		return nil, violation("%s is published without being staged", r.VolumeId)
	}
	if len(v.Published) > 0 && r.VolumeCapability.AccessMode.GetMode() <= csi.VolumeCapability_AccessMode_SINGLE_NODE_READER_ONLY {
		return nil, violation("%s is published twice", r.VolumeId)
	}
	if _, err := os.Stat(filepath.Dir(r.TargetPath)); err != nil {
		return nil, violation("the parent of the target path of %s does not exist", r.VolumeId)
	}
	source := r.StagingTargetPath
	if r.VolumeCapability.GetBlock() != nil {
		source = v.Devices[*nodeID]
		os.WriteFile(r.TargetPath, nil, 0o600)
	} else {
		os.Mkdir(r.TargetPath, 0o755)
	}
	if err := syscall.Mount(source, r.TargetPath, "", syscall.MS_BIND, ""); err != nil {
		return nil, err
	}
	v.Published[r.TargetPath] = *nodeID
	return &csi.NodePublishVolumeResponse{}, nil
}

func (p *plugin) NodeUnpublishVolume(_ context.Context, r *csi.NodeUnpublishVolumeRequest) (*csi.NodeUnpublishVolumeResponse, error) {
	v, err := p.find(r.VolumeId)
	if err != nil {
		return nil, err
	}
	unmount(r.TargetPath)
	os.Remove(r.TargetPath)
	delete(v.Published, r.TargetPath)
	return &csi.NodeUnpublishVolumeResponse{}, nil
}

func (p *plugin) NodeUnstageVolume(_ context.Context, r *csi.NodeUnstageVolumeRequest) (*csi.NodeUnstageVolumeResponse, error) {
	v, err := p.find(r.VolumeId)
	if err != nil {
		return nil, err
	}
	for _, node := range v.Published {
		if node == *nodeID {
			return nil, violation("%s is unstaged while it is published", r.VolumeId)
		}
	}
	unmount(r.StagingTargetPath)
	delete(v.Staged, *nodeID)
	return &csi.NodeUnstageVolumeResponse{}, nil
}

// NodeExpandVolume grows only the device, because growing a mounted file system needs CAP_SYS_RESOURCE, which test
// machines may lack.
func (p *plugin) NodeExpandVolume(_ context.Context, r *csi.NodeExpandVolumeRequest) (*csi.NodeExpandVolumeResponse, error) {
	v, err := p.find(r.VolumeId)
	if err != nil {
		return nil, err
	}
	if v.Published[r.VolumePath] != *nodeID || r.CapacityRange.GetRequiredBytes() > v.Size {
		return nil, violation("%s is expanded on a node before it is published there, or before its controller has expanded it", r.VolumeId)
	}
	_, err = run("losetup", "--set-capacity", v.Devices[*nodeID])
	return &csi.NodeExpandVolumeResponse{CapacityBytes: v.Size}, err
}
