package main

import (
	"context"
	"os"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"
)

func (*plugin) ControllerGetCapabilities(context.Context, *csi.ControllerGetCapabilitiesRequest) (*csi.ControllerGetCapabilitiesResponse, error) {
	answer := &csi.ControllerGetCapabilitiesResponse{}
	for _, kind := range []csi.ControllerServiceCapability_RPC_Type{
		csi.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME,
		csi.ControllerServiceCapability_RPC_PUBLISH_UNPUBLISH_VOLUME,
		csi.ControllerServiceCapability_RPC_LIST_VOLUMES,
		csi.ControllerServiceCapability_RPC_CREATE_DELETE_SNAPSHOT,
		csi.ControllerServiceCapability_RPC_LIST_SNAPSHOTS,
		csi.ControllerServiceCapability_RPC_EXPAND_VOLUME,
	} {
		rpc := &csi.ControllerServiceCapability_Rpc{Rpc: &csi.ControllerServiceCapability_RPC{Type: kind}}
		answer.Capabilities = append(answer.Capabilities, &csi.ControllerServiceCapability{Type: rpc})
	}
	return answer, nil
}

func (p *plugin) CreateVolume(_ context.Context, r *csi.CreateVolumeRequest) (*csi.CreateVolumeResponse, error) {
	if r.Name == "" || len(r.VolumeCapabilities) == 0 {
		return nil, violation("CreateVolume needs a name and capabilities")
	}
	id := "vol-" + r.Name
	if p.Volumes[id] == nil {
		size := max(r.CapacityRange.GetRequiredBytes(), 8<<20)
		words := []string{"mkfs.ext4", "-qF", file(id)}
		if snapshot := r.VolumeContentSource.GetSnapshot(); snapshot != nil {
			words = []string{"cp", file(snapshot.SnapshotId), file(id)}
		}
		os.WriteFile(file(id), nil, 0o600)
		os.Truncate(file(id), size)
		if _, err := run(words...); err != nil {
			return nil, err
		}
		p.Volumes[id] = &volume{size, map[string]string{}, map[string]string{}, map[string]string{}}
	}
	return &csi.CreateVolumeResponse{Volume: &csi.Volume{
		VolumeId:           id,
		CapacityBytes:      p.Volumes[id].Size,
		AccessibleTopology: r.AccessibilityRequirements.GetRequisite(),
	}}, nil
}

func (p *plugin) DeleteVolume(_ context.Context, r *csi.DeleteVolumeRequest) (*csi.DeleteVolumeResponse, error) {
	if v := p.Volumes[r.VolumeId]; v != nil && len(v.Devices) > 0 {
		return nil, violation("%s is deleted while it is attached", r.VolumeId)
	}
	delete(p.Volumes, r.VolumeId)
	os.Remove(file(r.VolumeId))
	return &csi.DeleteVolumeResponse{}, nil
}

func (p *plugin) ValidateVolumeCapabilities(_ context.Context, r *csi.ValidateVolumeCapabilitiesRequest) (*csi.ValidateVolumeCapabilitiesResponse, error) {
	if _, err := p.find(r.VolumeId); err != nil {
		return nil, err
	}
	for _, capability := range r.VolumeCapabilities {
		if capability.AccessMode.GetMode() == csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER {
			return &csi.ValidateVolumeCapabilitiesResponse{Message: "ext4 allows only one writer"}, nil
		}
	}
	confirmed := &csi.ValidateVolumeCapabilitiesResponse_Confirmed{VolumeCapabilities: r.VolumeCapabilities}
	return &csi.ValidateVolumeCapabilitiesResponse{Confirmed: confirmed}, nil
}

func (p *plugin) ControllerPublishVolume(_ context.Context, r *csi.ControllerPublishVolumeRequest) (*csi.ControllerPublishVolumeResponse, error) {
	v, err := p.find(r.VolumeId)
	if err != nil {
		return nil, err
	}
	if r.Readonly || r.NodeId == "" || r.VolumeCapability == nil {
		return nil, violation("%s is attached read-only, or without a node or capability", r.VolumeId)
	}
	if v.Devices[r.NodeId] == "" {
		if len(v.Devices) > 0 && r.VolumeCapability.AccessMode.GetMode() != csi.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY {
			return nil, violation("%s is attached to %s while another node has it", r.VolumeId, r.NodeId)
		}
		device, err := run("losetup", "--find", "--show", file(r.VolumeId))
		if err != nil {
			return nil, err
		}
		v.Devices[r.NodeId] = device
	}
	return &csi.ControllerPublishVolumeResponse{PublishContext: map[string]string{"device": v.Devices[r.NodeId]}}, nil
}

// ControllerUnpublishVolume accepts a volume that is still staged only if a test has declared its node dead with a
// file "dead-NODE". The mounts of that node are then removed, as they would vanish with a real machine.
func (p *plugin) ControllerUnpublishVolume(_ context.Context, r *csi.ControllerUnpublishVolumeRequest) (*csi.ControllerUnpublishVolumeResponse, error) {
	v := p.Volumes[r.VolumeId]
	if v == nil || v.Devices[r.NodeId] == "" {
		return &csi.ControllerUnpublishVolumeResponse{}, nil
	}
	if staging := v.Staged[r.NodeId]; staging != "" {
		if _, err := os.Stat(file("dead-" + r.NodeId)); err != nil {
			return nil, violation("%s is detached from %s while it is staged", r.VolumeId, r.NodeId)
		}
		for target, node := range v.Published {
			if node == r.NodeId {
				unmount(target)
				delete(v.Published, target)
			}
		}
		unmount(staging)
		delete(v.Staged, r.NodeId)
	}
	run("losetup", "--detach", v.Devices[r.NodeId])
	delete(v.Devices, r.NodeId)
	return &csi.ControllerUnpublishVolumeResponse{}, nil
}

func (p *plugin) ControllerExpandVolume(_ context.Context, r *csi.ControllerExpandVolumeRequest) (*csi.ControllerExpandVolumeResponse, error) {
	v, err := p.find(r.VolumeId)
	if err != nil {
		return nil, err
	}
	v.Size = max(v.Size, r.CapacityRange.GetRequiredBytes())
	return &csi.ControllerExpandVolumeResponse{CapacityBytes: v.Size, NodeExpansionRequired: true}, os.Truncate(file(r.VolumeId), v.Size)
}

func (p *plugin) ListVolumes(context.Context, *csi.ListVolumesRequest) (*csi.ListVolumesResponse, error) {
	answer := &csi.ListVolumesResponse{}
	for id, v := range p.Volumes {
		answer.Entries = append(answer.Entries, &csi.ListVolumesResponse_Entry{Volume: &csi.Volume{VolumeId: id, CapacityBytes: v.Size}})
	}
	return answer, nil
}

func (p *plugin) snapshot(id string) *csi.Snapshot {
	stats, _ := os.Stat(file(id))
	return &csi.Snapshot{SnapshotId: id, SourceVolumeId: p.Snapshots[id], SizeBytes: stats.Size(), CreationTime: timestamppb.New(stats.ModTime()), ReadyToUse: true}
}

func (p *plugin) CreateSnapshot(_ context.Context, r *csi.CreateSnapshotRequest) (*csi.CreateSnapshotResponse, error) {
	id := "snap-" + r.Name
	if source, exists := p.Snapshots[id]; exists && source != r.SourceVolumeId {
		return nil, status.Errorf(codes.AlreadyExists, "%s has another source", id)
	}
	if _, err := run("cp", file(r.SourceVolumeId), file(id)); err != nil {
		return nil, err
	}
	p.Snapshots[id] = r.SourceVolumeId
	return &csi.CreateSnapshotResponse{Snapshot: p.snapshot(id)}, nil
}

func (p *plugin) DeleteSnapshot(_ context.Context, r *csi.DeleteSnapshotRequest) (*csi.DeleteSnapshotResponse, error) {
	delete(p.Snapshots, r.SnapshotId)
	os.Remove(file(r.SnapshotId))
	return &csi.DeleteSnapshotResponse{}, nil
}

func (p *plugin) ListSnapshots(context.Context, *csi.ListSnapshotsRequest) (*csi.ListSnapshotsResponse, error) {
	answer := &csi.ListSnapshotsResponse{}
	for id := range p.Snapshots {
		answer.Entries = append(answer.Entries, &csi.ListSnapshotsResponse_Entry{Snapshot: p.snapshot(id)})
	}
	return answer, nil
}
