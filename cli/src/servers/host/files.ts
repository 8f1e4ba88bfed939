/** Writes configuration files on a server. */
import type { RemoteHost } from '@keelson/shared/exec'
import { type NamedHost, runOn } from './steps.ts'

/** A file that root owns. */
export interface RemoteFile {
  readonly path: string
  readonly content: string
  /** Octal. */
  readonly mode: string
  readonly group?: string
}

/** `read` fails on a line that a lost connection has cut short, so no partial file is written. */
const SCRIPT = `
  while IFS=: read -r mode group content path; do
    if echo "$content" | base64 -d | cmp -s - "$path"; then
      chgrp "$group" "$path"
      chmod "$mode" "$path"
      continue
    fi

    mkdir -p "\${path%/*}"
    install -m "$mode" -g "$group" /dev/null "$path.new"
    echo "$content" | base64 -d >"$path.new"
    sync "$path.new"
    mv "$path.new" "$path"
    sync "\${path%/*}"
  done`

/**
 * Replaces the files that differ, in order, each atomically and durably. The contents travel on
 * stdin, so they may be secret.
 */
export async function writeFiles(
  server: NamedHost | RemoteHost,
  files: readonly RemoteFile[],
): Promise<void> {
  const lines = files.map(
    ({ content, group = 'root', mode, path }) =>
      `${mode}:${group}:${Buffer.from(content).toString('base64')}:${path}\n`,
  )

  await runOn(server, SCRIPT, lines.join(''))
}
