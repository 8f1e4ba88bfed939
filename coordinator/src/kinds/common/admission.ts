/**
 * Helpers that turn an API request into a command. Each resource type validates what it can without
 * the cluster state, fills in defaults, and adds the time, caller and fresh IDs.
 */
import { checkLabels, checkName, type KubernetesObject } from '@keelson/shared/model'
import type { Command, CommandOf, Labels, Stamp } from './command.ts'
import { admitKubernetesObject } from './kubernetes-owned.ts'
import type { ResourceOrigin } from './lookup.ts'

/** What a command says besides its type and stamp. */
export type CommandFields<T extends Command['type']> = Omit<CommandOf<T>, 'type' | 'stamp'>

/** Supplies the time, identity and randomness that a decision may not obtain itself. */
export interface Admission {
  stamp(actor: string): Stamp
  /** A fresh one. */
  uuid(): string
  /** A command whose fields need no checking. */
  plain<T extends Command['type']>(type: T, actor: string, fields: CommandFields<T>): CommandOf<T>
}

/** The fields common to all resource requests. */
export interface NamedRequest {
  readonly name: string
  readonly labels: Labels
  readonly dryRun: boolean
}

/** A request's tenant and Kubernetes object. */
export interface OwnedRequest {
  /** Absent or empty for the operator. */
  readonly tenant?: string | undefined
  readonly kubernetes?: KubernetesObject | undefined
}

/** Name, labels and dry run of a request; INVALID_ARGUMENT for labels that cannot be. */
export function admitNamed({ name, labels, dryRun }: NamedRequest): NamedRequest {
  return { name, labels: checkLabels(labels), dryRun }
}

/** Owner and object; a tenant that is not there is made for what carries its name. */
export function admitOwner({ kubernetes, tenant = '' }: OwnedRequest): ResourceOrigin {
  const object = kubernetes && admitKubernetesObject(kubernetes)
  return {
    ...(tenant !== '' && { tenant: checkName('tenant', tenant) }),
    ...(object?.name && { kubernetes: object }),
  }
}
