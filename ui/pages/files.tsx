import { useEffect, useState } from "preact/hooks";
import type { Failure, Result } from "#core/base";
import { type Allocation, AllocFileInfo } from "#core/model";
import { Copyable } from "../design/controls.tsx";
import { Icon } from "../design/icon.tsx";
import { Empty, Loading, Notice, Panel } from "../design/layout.tsx";
import { type Line, Lines, printable } from "../design/lines.tsx";
import { timeColumn } from "../design/table.tsx";
import { bytesText } from "../design/text.tsx";
import { FailureNotice, List, Loaded } from "../parts/loaded.tsx";
import { commandLine } from "../state/action.ts";
import { useApp, useParameter, useRegion } from "../state/app.ts";
import { allocationHref } from "../state/links.ts";
import { useLive } from "../state/live.ts";

const SHOWN_BYTES_MAX = 1024 * 1024;
/** A download is held in memory, because a link could not carry the token. */
const DOWNLOAD_BYTES_MAX = 256 * 1024 * 1024;

interface Props {
  readonly allocation: Allocation;
  readonly path: string;
  /** Files have no index to wait for, so they are read again when the user raises this. */
  readonly revision: number;
}

export function Files({ allocation }: Pick<Props, "allocation">) {
  const [region, [named], [revision, setRevision]] = [useRegion(), useParameter("path"), useState(0)];
  const names = named.split("/").filter(Boolean);
  const props = { allocation, path: `/${names.join("/")}`, revision };
  const info = useLive("files.stat", AllocFileInfo, {
    params: { id: allocation.id },
    query: { path: props.path },
    revision,
  });
  const hrefOf = (depth: number): string =>
    allocationHref(allocation.id, region, "files", { path: names.slice(0, depth).join("/") });
  return (
    <>
      <div class="row">
        <nav class="row crumbs" aria-label="Folders">
          {["Allocation", ...names].map((name, depth) => (
            <a key={depth} href={hrefOf(depth)}>
              {printable(name)}
            </a>
          ))}
        </nav>
        <button type="button" class="button push" onClick={() => setRevision(revision + 1)}>
          Refresh
        </button>
      </div>
      <Loaded
        live={info}
        empty={
          <Panel>
            <Empty
              icon="file"
              title="There is no such file."
              advice="The node removes the files of an allocation some time after it has ended."
            />
          </Panel>
        }
      >
        {(file) => (file.isDir ? <Folder {...props} /> : <File key={props.path} {...props} file={file} />)}
      </Loaded>
    </>
  );
}

function Folder({ allocation: { id }, path, revision }: Props) {
  const region = useRegion();
  const live = useLive("files.list", AllocFileInfo, { params: { id }, query: { path }, revision });
  const hrefOf = (name: string): string =>
    allocationHref(id, region, "files", { path: `${path}/${name}`.replace(/^\/+/, "") });
  return (
    <List
      label="Files"
      live={live}
      rows={live.rows}
      keyOf={({ name }) => name}
      empty={<Empty icon="folder" title="This folder is empty." />}
      columns={[
        {
          title: "Name",
          value: ({ name }) => name,
          cell: ({ name, isDir }) => (
            <span class="row muted">
              <Icon name={isDir ? "folder" : "file"} />
              <a href={hrefOf(name)}>
                {printable(name).trim() || "(blank)"}
                {isDir && "/"}
              </a>
            </span>
          ),
        },
        { title: "Mode", width: 14, cell: ({ fileMode }) => <code class="muted">{fileMode}</code> },
        {
          title: "Size",
          width: 10,
          isRight: true,
          value: ({ size }) => size,
          cell: ({ size, isDir }) => !isDir && bytesText(size),
        },
        timeColumn<AllocFileInfo>("Changed", ({ modTimeMs }) => modTimeMs),
      ]}
    />
  );
}

function File({ allocation: { id, namespace }, path, revision, file }: Props & { readonly file: AllocFileInfo }) {
  const [{ session, homeRegion }, region] = [useApp(), useRegion()];
  const [[content, setContent], [failure, setFailure]] = [
    useState<Result<readonly Line[] | undefined>>(),
    useState<Failure>(),
  ];
  const request = { params: { id }, query: { region, path } };
  useEffect(() => {
    void session.reads
      .call("files.readAt", { ...request, query: { ...request.query, offset: 0, limit: SHOWN_BYTES_MAX } })
      .then((answer) => setContent(answer.ok ? { ok: true, value: linesOf(answer.value.body) } : answer));
  }, [revision]);
  const download = async (): Promise<void> => {
    const bytes = await session.download(session.reads.pathOf("files.cat", request));
    if (bytes.ok) save(bytes.value, file.name);
    setFailure(bytes.ok ? undefined : bytes.failure);
  };
  const tools = file.size <= DOWNLOAD_BYTES_MAX && (
    <button type="button" class="button" onClick={() => void download()}>
      Download
    </button>
  );
  return (
    <>
      <FailureNotice failure={content?.ok === false ? content.failure : failure} />
      <Panel
        title={printable(file.name) || "File"}
        note={<span class="tag">{bytesText(file.size)}</span>}
        tools={tools}
      >
        {file.size > SHOWN_BYTES_MAX && (
          <Notice tone="idle">
            <p>Only the first {bytesText(SHOWN_BYTES_MAX)} are shown.</p>
          </Notice>
        )}
        {!content && <Loading />}
        {content?.ok &&
          (content.value ? (
            <Lines label="Content of the file" lines={content.value} />
          ) : (
            <Empty icon="file" title="This file is not text." />
          ))}
      </Panel>
      <Copyable label="the command" text={commandLine(["alloc fs", [], id, path], { region, namespace }, homeRegion)} />
    </>
  );
}

function linesOf(text: string): Line[] | undefined {
  if (text.includes("\0")) return undefined;
  const lines = text.replace(/\n$/, "").split("\n");
  return lines.map((line, at) => ({
    number: at,
    prefix: String(at + 1).padStart(String(lines.length).length),
    text: printable(line),
  }));
}

/** The type is replaced, so that the browser never shows a task's file as a page of this site. */
function save(bytes: Blob, name: string): void {
  const href = URL.createObjectURL(new Blob([bytes], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  URL.revokeObjectURL(href);
}
