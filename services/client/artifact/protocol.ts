import type { Owner } from "#client/confined";
import type { Source } from "./source.ts";

/** The `artifact` block of the client's configuration. A limit of 0 means unlimited. */
export interface ArtifactSettings {
  readonly timeoutsMs: Readonly<Record<Source["kind"], number>>;
  readonly downloadBytesMax: number;
  readonly unpackedBytesMax: number;
  readonly unpackedFilesMax: number;
  readonly allowsLoopback: boolean;
  /** The environment variables that the agent passes on to downloads, such as credentials. */
  readonly env: Readonly<Record<string, string | undefined>>;
}

const TIMEOUT_MS = 30 * 60_000;
const BYTES_MAX = 100e9;
const FILES_MAX = 4096;

export const defaultArtifactSettings: ArtifactSettings = {
  timeoutsMs: { http: TIMEOUT_MS, git: TIMEOUT_MS, s3: TIMEOUT_MS, gcs: TIMEOUT_MS },
  downloadBytesMax: BYTES_MAX,
  unpackedBytesMax: BYTES_MAX,
  unpackedFilesMax: FILES_MAX,
  allowsLoopback: false,
  env: {},
};

/** An artifact whose values have been interpolated. */
export interface Download {
  readonly source: Source;
  readonly mode: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly isInsecure: boolean;
  /** The folder of the allocation, to which only the agent can write. */
  readonly root: string;
  readonly destination: string;
  readonly owner: Owner | undefined;
  /** A path for git's working folder, which does not exist yet. The caller removes it. */
  readonly scratch: string;
}

/** The message that tells a download process what to fetch. */
export interface Order extends Download {
  readonly settings: ArtifactSettings;
}

/** A message from a download process to the agent. */
export type Notice =
  | { readonly kind: "progress"; readonly bytes: number }
  | { readonly kind: "done" }
  | { readonly kind: "failed"; readonly message: string };

/** Explains a SIGKILL that the agent did not send. */
export const KILLED = "was killed; the node may have run out of memory";
