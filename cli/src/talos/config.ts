/** Reads the endpoint, CA and client credentials from a talosconfig. */
import type { KeyPairPem } from '@keelson/shared/pki'
import { parse } from 'yaml'
import { usageError } from '../errors/index.ts'
import { asRecord, asTexts, type Spec, textOf } from './spec.ts'

/** Port of Talos's machine API. */
const PORT = 50_000

/** A Talos node and how to reach it. */
export interface TalosTarget {
  /** "host:port" of the Talos endpoints that proxy calls. */
  readonly endpoints: readonly string[]
  /** The target node; undefined for the endpoint itself. */
  readonly node: string | undefined
  readonly authorityPem: string
  readonly identity: KeyPairPem
}

/** What the user said. */
export interface TalosChoice {
  readonly context?: string | undefined
  readonly node?: string | undefined
}

/** Selects one node from the text of a talosconfig. Throws INVALID_ARGUMENT with the cause. */
export function readTalosConfig(text: string, { context, node }: TalosChoice = {}): TalosTarget {
  const { name, chosen } = contextOf(text, context)

  const pem = (key: string) => {
    const value = textOf(chosen, key)
    if (value === undefined) throw usageError(`context "${name}" of the talosconfig has no ${key}`)
    return Buffer.from(value, 'base64').toString()
  }

  const nodes = asTexts(chosen.nodes)
  const [only, ...others] = nodes
  if (node === undefined && others.length > 0) {
    throw usageError(`context "${name}" has ${nodes.length} nodes`, `--node: ${nodes.join(', ')}`)
  }

  const wanted = node ?? only
  const endpoints = asTexts(chosen.endpoints)
  if (endpoints.length === 0 && wanted === undefined) {
    throw usageError(
      `context "${name}" has neither endpoints nor nodes`,
      'select a node with --node',
    )
  }

  return {
    endpoints: (endpoints.length > 0 ? endpoints : [wanted!]).map(withPort),
    // A node that is called directly needs no proxy.
    node: endpoints.length > 0 ? wanted : undefined,
    authorityPem: pem('ca'),
    identity: {
      certificatePem: pem('crt'),
      // The content is PKCS#8 like any other; only this label is unknown to OpenSSL.
      privateKeyPem: pem('key').replaceAll('ED25519 PRIVATE KEY', 'PRIVATE KEY'),
    },
  }
}

/** The default nodes of a talosconfig's context. */
export function readTalosNodes(text: string, context: string | undefined): readonly string[] {
  return asTexts(contextOf(text, context).chosen.nodes)
}

function contextOf(text: string, context: string | undefined): { name: string; chosen: Spec } {
  const config = asRecord(parsed(text))
  const contexts = asRecord(config.contexts)
  const name = context ?? textOf(config, 'context') ?? ''
  const names = Object.keys(contexts)
  if (!Object.hasOwn(contexts, name)) {
    throw usageError(
      `the talosconfig has no context "${name}"`,
      names.length === 0
        ? 'the file defines no contexts'
        : `available contexts: ${names.join(', ')}`,
    )
  }

  return { name, chosen: asRecord(contexts[name]) }
}

function parsed(text: string): unknown {
  try {
    // Without types: a name that looks like a number stays a name.
    return parse(text, { schema: 'failsafe' })
  } catch (cause) {
    throw usageError(
      `the talosconfig is not valid YAML: ${(cause as Error).message.split('\n')[0]}`,
    )
  }
}

/** Adds the default port to an address without one. */
export function withPort(address: string): string {
  if (/^\[.*\]:\d+$/.test(address) || /^[^:]+:\d+$/.test(address)) return address
  return address.includes(':') && !address.startsWith('[')
    ? `[${address}]:${PORT}`
    : `${address}:${PORT}`
}
