// Package common contains what the driver and the device plugin of the tests share. It uses the same libraries as real
// plugins, so that a mistake in Drover's handshake or encoding cannot be matched by the same mistake here.
package common

import (
	"context"
	"fmt"
	"os"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/go-plugin"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/msgpack"
	"google.golang.org/grpc"

	"drover.test/plugins/generated/base"
	"drover.test/plugins/generated/hclspec"
)

var Log = hclog.New(&hclog.LoggerOptions{Output: os.Stderr, JSONFormat: true})

// Base implements the service that every plugin offers.
type Base struct {
	base.UnimplementedBasePluginServer
	Kind      base.PluginType
	Name      string
	Schema    *hclspec.Spec
	Configure func(*base.SetConfigRequest) error
}

func (b *Base) PluginInfo(context.Context, *base.PluginInfoRequest) (*base.PluginInfoResponse, error) {
	return &base.PluginInfoResponse{Type: b.Kind, Name: b.Name, PluginVersion: "v1.2.3", PluginApiVersions: []string{"v0.1.0"}}, nil
}

func (b *Base) ConfigSchema(context.Context, *base.ConfigSchemaRequest) (*base.ConfigSchemaResponse, error) {
	return &base.ConfigSchemaResponse{Spec: b.Schema}, nil
}

func (b *Base) SetConfig(_ context.Context, request *base.SetConfigRequest) (*base.SetConfigResponse, error) {
	// The library has redirected this output to a stream that the agent must read.
	fmt.Println(b.Name, "prints to its standard output")
	return &base.SetConfigResponse{}, b.Configure(request)
}

type services struct {
	plugin.NetRPCUnsupportedPlugin
	register func(*grpc.Server)
}

func (s services) GRPCServer(_ *plugin.GRPCBroker, server *grpc.Server) error {
	s.register(server)
	return nil
}

func (services) GRPCClient(context.Context, *plugin.GRPCBroker, *grpc.ClientConn) (any, error) {
	return nil, nil
}

func Serve(b *Base, register func(*grpc.Server)) {
	plugin.Serve(&plugin.ServeConfig{
		HandshakeConfig: plugin.HandshakeConfig{
			ProtocolVersion:  2,
			MagicCookieKey:   "NOMAD_PLUGIN_MAGIC_COOKIE",
			MagicCookieValue: "e4327c2e01eabfd75a8a67adb114fb34a757d57eee7728d857a8cec6e91a7255",
		},
		Plugins: plugin.PluginSet{"test": services{register: func(server *grpc.Server) {
			base.RegisterBasePluginServer(server, b)
			register(server)
		}}},
		GRPCServer: plugin.DefaultGRPCServer,
		Logger:     Log,
	})
}

// Decode reads a config block into a struct. It first checks that the bytes are a complete value of the schema's type.
func Decode(bytes []byte, wanted cty.Type, into any) error {
	if _, err := msgpack.Unmarshal(bytes, wanted); err != nil {
		return fmt.Errorf("the config does not have the type of the schema: %w", err)
	}
	handle := &codec.MsgpackHandle{}
	handle.RawToString = true
	return codec.NewDecoderBytes(bytes, handle).Decode(into)
}

type Members = map[string]*hclspec.Spec

func Object(members Members) *hclspec.Spec {
	return &hclspec.Spec{Block: &hclspec.Spec_Object{Object: &hclspec.Object{Attributes: members}}}
}

func Attr(name, kind string, required bool) *hclspec.Spec {
	return &hclspec.Spec{Block: &hclspec.Spec_Attr{Attr: &hclspec.Attr{Name: name, Type: kind, Required: required}}}
}

func BlockList(name string, members Members) *hclspec.Spec {
	return &hclspec.Spec{Block: &hclspec.Spec_BlockList{BlockList: &hclspec.BlockList{Name: name, Nested: Object(members)}}}
}

func Default(primary *hclspec.Spec, literal string) *hclspec.Spec {
	fallback := &hclspec.Spec{Block: &hclspec.Spec_Literal{Literal: &hclspec.Literal{Value: literal}}}
	return &hclspec.Spec{Block: &hclspec.Spec_Default{Default: &hclspec.Default{Primary: primary, Default: fallback}}}
}
