/**
 * Decides which API calls go into the audit log. A new method does, unless it is a read. Denials
 * always do.
 */
import type { Identity } from '@keelson/shared/pki'
import { isRead } from '../roles.ts'
import type { Message } from '../tenancy/index.ts'

/** Reads that `isRead` does not cover, and data for an already recorded console or import. */
const UNRECORDED: ReadonlySet<string> = new Set([
  'GetCaStatus',
  'ListJoinTokens',
  'ListUserTokens',
  'ServerReflectionInfo',
  'TracePackets',
  'WriteConsole',
  'WriteImportChunk',
  'HashImportRange',
])

const LAYER_REPORTS = /\/(Report\w+|GrantQuota)$/

/** Whether a call is status or data that the cluster's own components exchange continuously. */
export function isInternal(path: string, identity: Identity): boolean {
  if (identity.kind === 'user') return identity.role === 'kubernetes' && LAYER_REPORTS.test(path)
  if (identity.kind === 'node') return path.startsWith('/keelson.agent.v1.AgentService/')
  return identity.kind === 'coordinator' && path.startsWith('/keelson.coordinator.')
}

/** Whether a call is recorded even if it writes nothing to the store. */
export function isRecorded(method: string, request: Message): boolean {
  return !isRead(method) && !UNRECORDED.has(method) && request.dryRun !== true
}

/** Whether a call is a middle chunk of an upload, or a step of single sign-on before its token. */
export function isIntermediate(method: string, request: Message, response: Message): boolean {
  if (/^(Begin|Finish)\w+SignIn$/.test(method)) return true
  return method === 'UploadImageFile' && request.offsetBytes !== 0n && response.sha256 === ''
}
