/** Gives a command access to the nodes of a talosconfig context. */
import { join, resolve } from 'node:path'
import { readText } from '../files/index.ts'
import type { Session } from '../verb/index.ts'
import { readTalosConfig, readTalosNodes } from './config.ts'
import { type TalosConnection, withTalos } from './connection.ts'

/** The flags that select a Talos cluster. */
export interface TalosLogin {
  readonly talosconfig: string | undefined
  readonly talosContext: string | undefined
}

export interface TalosCluster {
  /** The context's default nodes. */
  readonly nodes: readonly string[]
  /** Runs `act` on a connection to the node at this address. */
  on<T>(address: string, act: (talos: TalosConnection) => Promise<T>): Promise<T>
}

/** Reads the given talosconfig file, or the default one. */
export function readTalosconfigFile(
  { terminal }: Session,
  given: string | undefined,
): Promise<string> {
  const { directory, env, homeDirectory } = terminal
  return readText(
    resolve(directory, given ?? env.TALOSCONFIG ?? join(homeDirectory, '.talos', 'config')),
  )
}

/** Connects to nothing yet. Throws INVALID_ARGUMENT for a missing file or context. */
export async function openTalosCluster(session: Session, login: TalosLogin): Promise<TalosCluster> {
  const text = await readTalosconfigFile(session, login.talosconfig)
  const context = login.talosContext ?? session.context

  // --timeout is for a whole reboot, during which a call may get no answer.
  const limits = { timeoutMs: Math.min(session.timeoutMs, 30_000), signal: session.terminal.signal }
  return {
    nodes: readTalosNodes(text, context),
    on: (node, act) => withTalos(readTalosConfig(text, { context, node }), limits, act),
  }
}
