/** Declares the parts of Consul's responses that templates can see: https://developer.hashicorp.com/consul/api-docs */

/** Makes fields optional and nullable, because Consul omits some empty fields and sends others as null. */
type Optional<Fields> = { readonly [Name in keyof Fields]?: Fields[Name] | null | undefined };
type Texts<Name extends string> = Readonly<Record<Name, string>>;
type Indexes = { readonly CreateIndex: number; readonly ModifyIndex: number };

export type KeyRow = Indexes & Texts<"Key" | "Value"> & Partial<{ Flags: number; LockIndex: number; Session: string }>;

export type NodeRow = Texts<"ID" | "Node" | "Address" | "Datacenter"> &
  Optional<{ TaggedAddresses: Texts<string>; Meta: Texts<string> }>;

export type ServiceRow = Texts<"ID" | "Service"> &
  Optional<{
    Address: string;
    Port: number;
    Tags: readonly string[];
    Meta: Texts<string>;
    TaggedAddresses: Readonly<Record<string, { readonly Address: string; readonly Port: number }>>;
    Weights: Optional<{ Passing: number; Warning: number }>;
    EnableTagOverride: boolean;
    Namespace: string;
  }>;

export type CheckRow = Texts<"Node" | "CheckID" | "Status"> &
  Optional<Texts<"Name" | "Notes" | "Output" | "ServiceID" | "ServiceName" | "Type" | "Namespace">> &
  Optional<{ ServiceTags: readonly string[] }>;

export interface InstanceRow {
  readonly Node: NodeRow;
  readonly Service: ServiceRow;
  readonly Checks: readonly CheckRow[];
}

export interface NodeServices {
  readonly Node: NodeRow;
  readonly Services: Readonly<Record<string, ServiceRow>> | null;
}

export type RootRow = Indexes & Texts<"ID" | "Name" | "RootCert"> & { readonly Active: boolean };

export type LeafRow = Indexes &
  Texts<"SerialNumber" | "CertPEM" | "PrivateKeyPEM" | "Service" | "ServiceURI" | "ValidAfter" | "ValidBefore">;
