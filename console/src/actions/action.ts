/**
 * The declarative definition of a user action: its form fields, and an API call that is first tried
 * as a dry run.
 */
import type { KubernetesObject } from '@keelson/shared/model'
import type { ComponentType } from 'preact'
import type { Named } from '../data/index.ts'
import type { Field, Values } from '../forms/index.ts'
import type { Requests } from './requests.ts'

export type { Field, Values }

/** What may be managed by Kubernetes. */
export interface Managed extends Named {
  readonly meta: {
    readonly name: string
    readonly tenant?: string
    readonly kubernetes?: KubernetesObject
  }
}

/** Connects a running action to its dialog. */
export interface DialogContext {
  /** Aborted when the dialog closes. */
  readonly signal: AbortSignal
  /** The same for every attempt from one dialog, so that a retry does not act twice. */
  readonly requestId?: string
  /** Shows a progress bar, from 0 to 1. */
  readonly onProgress?: (fraction: number) => void
  /** Shows a secret that cannot be read again, such as a new token. */
  readonly onSecret?: (secret: string) => void
}

/** What an action runs with. */
export type RunContext = DialogContext & Requests

/** Something that can be done to one thing, or to many. */
export interface Action<Row extends Named> {
  /** "Delete". */
  readonly title: string
  /** For the dialog's title, if the action affects only a part of the row: "disk root". */
  readonly target?: string
  /** "deleted". */
  readonly done: string
  /** The call it is, which not everybody may make. */
  readonly method: string
  /** Data is gone after it: the user has to say so. */
  readonly loses?: true
  /** Set apart like an action that loses data, but needs no typed confirmation. */
  readonly isDestructive?: true
  /** What Kubernetes manages is changed there instead. */
  readonly isElsewhere?: true
  /** Only for one thing at a time. */
  readonly isForOne?: true
  /** The action is offered only if this holds for a selected row. */
  readonly appliesTo?: (row: Row) => boolean
  readonly fieldsOf?: (rows: readonly Row[]) => readonly Field[]
  /** Replaces the initial values of fields. */
  readonly preset?: Values
  /** Shown below the fields, such as the remaining quota. */
  readonly note?: ComponentType<{ readonly values: Values }>
  /** Uses a wider dialog. */
  readonly isWide?: true
  /** Kind and name, such as "volume/data", of what there is after it. */
  readonly makes?: (values: Values) => string
  /** Does it, or says what would happen; raises `Refusal`. */
  readonly run: (row: Row, values: Values, context: RunContext) => Promise<string>
}

/** What became of one thing. */
export interface Outcome<Row> {
  readonly row: Row
  readonly isWell: boolean
  readonly words: string
  /** Its effects on other resources, or for a refusal what helps. */
  readonly lines: readonly string[]
  /** The CLI commands that send the same requests. */
  readonly commands: readonly string[]
}

/** Whether the action's buttons are marked as dangerous. */
export function isDestructive<Row extends Named>(action: Action<Row>): boolean {
  return Boolean(action.loses ?? action.isDestructive)
}
