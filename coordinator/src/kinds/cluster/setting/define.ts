/** Defines a cluster setting, and stores its value unless the setting has its own storage. */
import type { Draft, StateView } from '../../../state/index.ts'
import { storedSetting } from '../../common/lookup.ts'
import type { SettingValue, ValueType } from './value-types.ts'

interface Declaration<T extends SettingValue> {
  /** "area.name". It is part of the API and of the stored data. */
  readonly name: string
  readonly description: string
  readonly type: ValueType<T>
  readonly default: NoInfer<T>
}

/** Reads and writes the value of a setting. */
export interface SettingStorage<T extends SettingValue> {
  read(state: StateView): T
  /** Whether nobody has chosen a value, for a setting where choosing the default matters. */
  isUnset?(state: StateView): boolean
  /** Called only with a changed or first value. Records an event, or throws to refuse the value. */
  write(draft: Draft, value: T): void
}

/** A cluster setting. */
export type SettingDefinition<T extends SettingValue = SettingValue> = Declaration<T> &
  SettingStorage<T>

/**
 * Completes a setting's declaration with default `read` and `write` functions, which the
 * declaration may override. They keep the value in the cluster record, and store nothing for the
 * default value.
 */
export function defineSetting<T extends SettingValue>(
  declaration: Declaration<T> & Partial<SettingStorage<NoInfer<T>>>,
): SettingDefinition<T> {
  const { default: defaultValue, name, type } = declaration
  return {
    read: (state) => storedSetting<T>(state, name) ?? defaultValue,
    write(draft, value) {
      const { settings: stored, ...info } = draft.get('cluster', 'info')!
      const settings = { ...stored, [name]: value }
      if (value === defaultValue) delete settings[name]

      draft.put('cluster', 'info', Object.keys(settings).length > 0 ? { ...info, settings } : info)
      draft.event('Normal', 'SettingsChanged', 'cluster/info', `${name} ${type.format(value)}`)
    },
    ...declaration,
  }
}
