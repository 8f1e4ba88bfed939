/**
 * Reads files from the host's root file system, even if the agent runs in a container. An agent in
 * a container in the host's PID namespace (a Talos pod) reads them through PID 1, and falls back to
 * its own files if access is denied.
 */
import type { SysReader } from './reader.ts'

/** The host's path if it exists, or else the agent's own. */
export function hostFile(reader: SysReader, path: string): string {
  const throughInit = `/proc/1/root${path}`
  return reader.exists(throughInit) ? throughInit : path
}

/** The contents of a host file. */
export function hostText(reader: SysReader, path: string): string | undefined {
  return reader.text(hostFile(reader, path))
}
