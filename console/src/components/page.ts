/** The type that declares a console page and its navigation entry. */
import type { ComponentType } from 'preact'
import type { HashRoute } from '../route.ts'

/** A page and how one gets there. */
export interface Page {
  /** First part of the address. */
  readonly name: string
  readonly title: string
  /** The kinds of event subjects that link to it, such as "vm". */
  readonly subjects?: readonly string[]
  /** Pressed after "g". */
  readonly key?: string
  /** A path in a square of 16. */
  readonly icon?: string
  /** Draws it from its address. */
  readonly view: ComponentType<HashRoute>
  /** Method without which there is nothing to see. */
  readonly needs: string
  /** Name of the page that it belongs to; it has no line of its own in the navigation. */
  readonly within?: string
  /** The page under which the navigation lists it. */
  readonly parent?: string
}
