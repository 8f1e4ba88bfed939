/** Builds the audit log entries of one API call. */
import { CODES } from '@keelson/shared/errors'
import { type AuditOutcome, localName } from '@keelson/shared/model'
import type { Identity } from '@keelson/shared/pki'
import type { Command, Decision } from '../../kinds/index.ts'
import type { AuditDraft, CurrentCall } from '../../telemetry/audit/index.ts'
import { rpcMethodName } from '../authorization.ts'
import type { Message } from '../tenancy/index.ts'
import { describeRequest, safeName } from './describe.ts'
import { isIntermediate, isInternal, isRecorded } from './policy.ts'

/** Who calls which method. */
export interface CallOrigin {
  readonly identity: Identity
  readonly path: string
  readonly authorization: string | undefined
  address(): string
}

/** The two ends return the entries that no transaction has stored. */
export interface AuditedCall extends CurrentCall {
  succeeded(response: Message): AuditDraft[]
  failed(code: string, reason?: string): AuditDraft[]
}

type Caller = Pick<AuditDraft, 'actor' | 'role' | 'tenant' | 'tokenId'>

const CODE_NAMES = new Map<unknown, string>(Object.entries(CODES).map(([name, n]) => [n, name]))

/** Starts to follow a call. */
export function auditCall(origin: CallOrigin, request: Message): AuditedCall {
  const { identity, path } = origin
  const method = rpcMethodName(path)
  const items = request.requests as readonly Message[] | undefined

  /** The requests, or items of a batch, whose entry is part of a transaction. */
  const stored: Message[] = []
  const isExempt = isInternal(path, identity)
  let isOver = false
  let signedIn: Caller | undefined

  function draft(item: Message, outcome: AuditOutcome, code: string, id = ''): AuditDraft {
    const { actor, role, tenant, tokenId } = signedIn ?? callerOf(origin)
    const { parameters, target: named } = describeRequest(path, item)

    // A decision knows the object's ID, which includes its tenant.
    const isResolved = id !== '' && (named === '' || id.endsWith(`/${named}`))
    const target = isResolved ? safeName(id) : named
    const address = origin.address()
    return { actor, role, tenant, tokenId, address, method, target, parameters, outcome, code }
  }

  function ended(item: Message, code: string, reason?: string): AuditDraft[] {
    if (code === 'OK' && stored.includes(item)) return []

    const outcome = outcomeOf(code, reason)
    const isWanted = outcome === 'Denied' || (!isExempt && isRecorded(method, item))
    return isWanted ? [draft(item, outcome, code)] : []
  }

  return {
    entryFor(command, decision) {
      // Controllers that a call wakes inherit its asynchronous context.
      if (isOver || isExempt || command.stamp.actor.startsWith('controller/')) return undefined

      const { name } = decision.outcome
      const isItem = (one: Message): boolean =>
        localName(String(one.name)) === localName(name) && !one.dryRun && !stored.includes(one)

      const item = items?.find(isItem) ?? request
      if (stored.includes(item)) return undefined

      stored.push(item)

      if (identity.kind === 'anonymous' || method.includes('SignIn')) {
        signedIn = provenCaller(command, decision)
      }

      return draft(item, 'Succeeded', 'OK', name)
    },
    nameCaller(user) {
      signedIn = { actor: `user/${safeName(user)}`, role: '', tenant: '', tokenId: '' }
    },
    succeeded(response) {
      isOver = true
      if (isIntermediate(method, request, response)) return []

      const results = response.results as readonly Message[] | undefined
      if (!items?.length || !results) return ended(request, 'OK')
      return items.flatMap((item, at) => ended(item, CODE_NAMES.get(results[at]?.code) ?? 'OK'))
    },
    failed(code, reason) {
      isOver = true
      return ended(request, code, reason)
    },
  }
}

function outcomeOf(code: string, reason: string | undefined): AuditOutcome {
  if (code === 'OK') return 'Succeeded'

  const isDenied = code === 'UNAUTHENTICATED' || code === 'PERMISSION_DENIED'
  return isDenied || reason === 'rate-limited' ? 'Denied' : 'Failed'
}

function callerOf({ authorization = '', identity }: CallOrigin): Caller {
  const shown = /^bearer kut\.([0-9a-f]{16})\./i.exec(authorization)?.[1] ?? ''
  // A substring would keep the whole header, and its secret, in memory.
  const tokenId = Buffer.from(shown, 'latin1').toString('latin1')
  if (identity.kind === 'user') {
    const { name, role, tenant = '' } = identity
    return { actor: `user/${name}`, role, tenant, tokenId }
  }

  const actor = identity.kind === 'node' ? `node/${identity.node}` : identity.kind
  return { actor, role: '', tenant: '', tokenId }
}

/** A sign-in or enrollment has its credentials in the request. Its writes show whose they are. */
function provenCaller({ stamp }: Command, { writes }: Decision): Caller {
  for (const { id, kind, value } of writes) {
    if (kind === 'userToken' && value) {
      const { role, tenant = '', user } = value
      return { actor: `user/${user}`, role, tenant, tokenId: id }
    }
  }

  return { actor: stamp.actor, role: '', tenant: '', tokenId: '' }
}
