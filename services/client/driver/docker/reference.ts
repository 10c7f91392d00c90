import { err, ok, type Result } from "#core/base";

export interface ImageReference {
  /** The repository with its tag or digest. */
  readonly full: string;
  readonly repository: string;
  /** The tag or the digest. */
  readonly version: string;
  readonly registry: string;
}

export const DOCKER_HUB = "docker.io";
const LENGTH_MAX = 512;
/**
 * Matches a valid image reference. References become part of the URL path of API requests, so they must not contain
 * `/..`, `?` or the like.
 */
const REFERENCE = /^((?:\w[\w.-]*:\d+\/)?\w[\w.-]*(?:\/\w[\w.-]*)*)(?::(\w[\w.-]*))?(?:@(sha\d+:[\da-f]+))?$/;

export function parseReference(image: string): Result<ImageReference> {
  const plain = image.replace(/^(?:docker|https):\/\//, "");
  const [, repository, tag = "latest", digest] = (plain.length <= LENGTH_MAX && REFERENCE.exec(plain)) || [];
  if (repository === undefined)
    return err(
      "invalid",
      `image ${JSON.stringify(image.slice(0, LENGTH_MAX))} must have the form [REGISTRY/]NAME[:TAG][@DIGEST]`,
    );
  // Newer daemons also take a first part with capitals for a host, which must not get the credentials for Docker Hub.
  const hasRegistry = /^(?:localhost|[^/.:A-Z]*[.:A-Z][^/]*)\//.test(repository);
  return ok({
    full: digest === undefined ? `${repository}:${tag}` : `${repository}@${digest}`,
    repository,
    version: digest ?? tag,
    registry: hasRegistry ? registryOf(repository) : DOCKER_HUB,
  });
}

/** Returns the host and port in an address such as `https://index.docker.io/v1/`. */
export function registryOf(address: string): string {
  const [host = ""] = address.replace(/^https?:\/\//, "").split("/");
  return ["index.docker.io", "registry-1.docker.io"].includes(host) ? DOCKER_HUB : host;
}
