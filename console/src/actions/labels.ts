/** Edits the labels of any resource. */

import type { ObjectMeta } from '@keelson/shared/model'
import { updateLabels } from '@keelson/shared/web'
import type { Field, Values } from '../forms/index.ts'
import type { Action } from './action.ts'
import { formatLabels, type Labels, parseLabels } from './label-changes.ts'
import { sameResource } from './preconditions.ts'

interface Labeled {
  readonly meta: ObjectMeta
}

/** Labels as `key=value` lines. */
export const LABELS_FIELD: Field = {
  name: 'labels',
  label: 'Labels',
  kind: 'lines',
  hint: 'One key=value per line.',
  validate: parseLabels,
}

/** `kind` is the CLI's noun. `labelsOf` returns all labels that the resource should have. */
export function labelsAction(
  kind: string,
  labelsOf: (values: Values, current: Labels) => Labels = ({ labels }) => parseLabels(labels),
): Action<Labeled> {
  const changeOf = ({ meta: { labels } }: Labeled, values: Values) => {
    const wanted = labelsOf(values, labels)
    const setLabels = Object.fromEntries(
      Object.entries(wanted).filter(([key, value]) => labels[key] !== value),
    )

    const removeLabels = Object.keys(labels).filter((key) => !Object.hasOwn(wanted, key))
    return { setLabels, removeLabels }
  }

  return {
    title: 'Edit labels',
    done: 'updated',
    method: 'UpdateLabels',
    isForOne: true,
    isElsewhere: true,
    fieldsOf: ([row]) => [
      { ...LABELS_FIELD, initial: formatLabels(row?.meta.labels ?? {}).join('\n') },
    ],
    async run(row, values, { send }) {
      const { removeLabels, setLabels } = changeOf(row, values)
      const effects = [
        ...formatLabels(setLabels).map((label) => `gets the label ${label}`),
        ...removeLabels.map((key) => `loses the label ${key}`),
      ]
      if (effects.length === 0) return 'is unchanged'

      await send(updateLabels, {
        kind,
        name: row.meta.name,
        setLabels,
        removeLabels,
        ...sameResource(row.meta),
      })

      return effects.join(', ')
    },
  }
}
