/** The gRPC handlers of ConsoleService. A user who may change a VM may open its console. */

import { randomUUID } from 'node:crypto'
import type { ConsoleServiceService } from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { CallContext, ServiceHandlers } from '@keelson/shared/grpc'
import { MAX_CONSOLE_INPUT_BYTES, type VirtualMachine } from '@keelson/shared/model'
import { type Clock, sleep } from '@keelson/shared/runtime'
import { findVm, PHASES_ON_NODE, sshTargetOf } from '../../kinds/index.ts'
import type { Console } from '../../nodes/dispatch/index.ts'
import { requireWriteAccess } from '../authorization.ts'
import type { CurrentTerm, Term } from '../term.ts'

const SSH_RETRY_MS = 1_000

/** ConsoleService. */
export function consoleHandlers(
  current: CurrentTerm,
  clock: Clock,
): ServiceHandlers<typeof ConsoleServiceService> {
  /** With the name of who has opened it. */
  const open = new Map<string, { readonly console: Console; readonly user: string }>()
  return {
    async *openConsole({ virtualMachine }, context) {
      const user = requireWriteAccess(context)
      const id = randomUUID()
      try {
        for await (const console of consolesOf(current(context), virtualMachine, context)) {
          const isFirst = !open.has(id)
          open.set(id, { console, user })
          if (isFirst) yield { console: id, output: Buffer.alloc(0) }

          for await (const output of console.output(context.signal)) {
            yield { console: '', output: Buffer.from(output) }
          }
        }
      } finally {
        open.get(id)?.console.close()
        open.delete(id)
      }
    },
    async *openDisplay({ dryRun, virtualMachine: name }, context) {
      const user = requireWriteAccess(context)
      const { dispatcher, pipeline } = current(context)
      const vm = findVm(pipeline.state, name)
      const { uid } = vm.meta
      const node = hostOf(vm)
      if (dryRun && dispatcher.hasDisplays(node)) return

      const console = dispatcher.openConsole(node, uid, 'display')
      if (!console) {
        throw new KeelsonError(
          'FAILED_PRECONDITION',
          `VM "${name}" has no VNC display: its node is offline or simulated`,
        )
      }

      const id = randomUUID()
      const empty = { console: '', output: Buffer.alloc(0), migrated: false }
      open.set(id, { console, user })

      try {
        yield { ...empty, console: id }

        for await (const output of console.output(context.signal)) {
          yield { ...empty, output: Buffer.from(output) }
        }
      } finally {
        console.close()
        open.delete(id)
      }

      if (await nodeAfter(pipeline, { name, uid, node }, context.signal)) {
        yield { ...empty, migrated: true }
      }
    },
    async *openSsh({ virtualMachine }, context) {
      const user = requireWriteAccess(context)
      const term = current(context)
      const { meta } = findVm(term.pipeline.state, virtualMachine)
      const id = randomUUID()
      try {
        for (;;) {
          for await (const { console, output } of sshAttempt(term, meta, context.signal)) {
            const isFirst = !open.has(id)
            open.set(id, { console, user })
            yield { console: isFirst ? id : '', output: Buffer.from(output) }
          }

          if (open.has(id) || context.signal.aborted) return

          await sleep(clock, SSH_RETRY_MS, context.signal)
        }
      } finally {
        open.delete(id)
      }
    },
    async writeConsole({ console: id, input }, context) {
      const user = requireWriteAccess(context)
      if (input.length > MAX_CONSOLE_INPUT_BYTES) {
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          `input: ${input.length} bytes are more than ${MAX_CONSOLE_INPUT_BYTES}`,
        )
      }

      const known = open.get(id)
      if (known?.user !== user) {
        throw new KeelsonError('NOT_FOUND', 'the console session is closed; open a new one')
      }

      known.console.write(input)
      return {}
    },
    async captureScreen({ virtualMachine }, context) {
      requireWriteAccess(context)
      const { dispatcher, pipeline } = current(context)
      const vm = findVm(pipeline.state, virtualMachine)
      const png = await dispatcher.captureScreen(hostOf(vm), vm.meta.uid)
      return { png: Buffer.from(png) }
    },
  }
}

/** One connection to a VM's SSH port. Yields nothing if the guest does not answer yet. */
async function* sshAttempt(
  { dispatcher, pipeline, whole = pipeline.state }: Term,
  { name, uid }: VirtualMachine['meta'],
  signal: AbortSignal,
): AsyncGenerator<{ readonly console: Console; readonly output: Uint8Array }> {
  const vm = findVm(pipeline.state, name)
  if (vm.meta.uid !== uid) throw new KeelsonError('ABORTED', `VM "${name}" was deleted`)

  const node = vm.status.phase === 'Unknown' ? undefined : runningNodeOf(vm)
  // With UNAVAILABLE, a client would try the standbys and report that no coordinator answers.
  if (node === undefined || !dispatcher.presence(node)?.connected) {
    throw new KeelsonError('FAILED_PRECONDITION', `the node of VM "${name}" is disconnected`, {
      reason: 'node-disconnected',
    })
  }

  const target = sshTargetOf(whole, vm)
  const console = dispatcher.openConsole(node, uid, target)
  if (!console) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `the node of VM "${name}" cannot relay SSH: it is simulated`,
    )
  }

  const left = new AbortController()
  const unsubscribe = pipeline.feed.subscribe(() => {
    const now = pipeline.state.virtualMachines.get(name)
    if (now?.meta.uid !== uid || nodeOf(now) !== node || !PHASES_ON_NODE.has(now.status.phase)) {
      left.abort()
    }
  })

  let hasAnswered = false
  try {
    for await (const output of console.output(AbortSignal.any([signal, left.signal]))) {
      hasAnswered = true
      yield { console, output }
    }
  } catch (error) {
    // The node of a starting VM may not have set up the network yet, and an agent may reconnect.
    const isTransient = vm.status.phase === 'Starting' || isCode(error, 'UNAVAILABLE')
    if (hasAnswered || !isTransient) throw error
  } finally {
    unsubscribe()
  }

  if (hasAnswered && left.signal.aborted) {
    throw new KeelsonError('ABORTED', `VM "${name}" has migrated or stopped; connect again`)
  }
}

/** A VM's console on its node, and on each node to which it live-migrates. */
async function* consolesOf(
  { dispatcher, pipeline }: Term,
  name: string,
  { signal }: CallContext,
): AsyncGenerator<Console> {
  const vm = findVm(pipeline.state, name)
  const { uid } = vm.meta
  let node = hostOf(vm)
  while (node !== '') {
    const console = dispatcher.openConsole(node, uid)
    if (!console) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `the node of VM "${name}" does not offer consoles: they require libvirt on the node`,
      )
    }

    yield console
    node = await nodeAfter(pipeline, { name, uid, node }, signal)
  }
}

/** The node on which a VM continues after leaving a node; "" if it has stopped. */
async function nodeAfter(
  { feed, state }: Term['pipeline'],
  { name, node, uid }: { readonly name: string; readonly node: string; readonly uid: string },
  signal: AbortSignal,
): Promise<string> {
  const look = () => {
    const vm = state.virtualMachines.get(name)
    if (vm?.meta.uid !== uid || !PHASES_ON_NODE.has(vm.status.phase)) return ''
    if (nodeOf(vm) !== node) return nodeOf(vm)

    // Still migrating: the target node has not reported the VM yet.
    return vm.status.targetNode === '' ? '' : undefined
  }

  const found = look()
  if (found !== undefined) return found

  for await (const _ of feed.follow(state.revision, signal)) {
    const next = look()
    if (next !== undefined) return next
  }

  return ''
}

const nodeOf = ({ status }: VirtualMachine) => status.engine?.node || status.node

/** The VM's node; throws FAILED_PRECONDITION if no node can currently have it. */
function hostOf(vm: VirtualMachine): string {
  const { meta, status } = vm
  if (status.engine?.name === 'KubeVirt') {
    throw new KeelsonError('FAILED_PRECONDITION', `VM "${meta.name}" is run by KubeVirt`, {
      details: ['use "virtctl console" or "virtctl vnc"'],
    })
  }

  return runningNodeOf(vm)
}

function runningNodeOf(vm: VirtualMachine): string {
  const { meta, status } = vm
  if (nodeOf(vm) !== '' && PHASES_ON_NODE.has(status.phase)) return nodeOf(vm)
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `VM "${meta.name}" is ${status.phase}: the console is available only while it is running`,
  )
}
