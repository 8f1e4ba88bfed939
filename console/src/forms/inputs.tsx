/** Renders the input control for each type of form field. */
import { listNodes, listStorageClasses, listTenants } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { type Named, useQuery } from '../data/index.ts'
import type { Field, Option, Suggested, Values } from './field.ts'
import { fileValue, flagValue, linesOf } from './values.ts'

/** A control's field and form. */
export interface InputProps {
  readonly field: Field
  readonly values: Values
  readonly attributes: {
    readonly id: string
    readonly 'aria-describedby': string
    readonly 'aria-invalid': boolean
    readonly 'aria-required': boolean | undefined
  }
  readonly onValue: (value: string, others?: Values) => void
}

export function Input(props: InputProps): JSX.Element {
  const { attributes, field, onValue, values } = props
  const value = values[field.name] ?? ''
  const text = {
    ...attributes,
    value,
    placeholder: field.placeholder,
    spellcheck: false,
    autocomplete: 'off',
    onInput: (event: { readonly currentTarget: { readonly value: string } }) =>
      onValue(event.currentTarget.value),
  }

  switch (field.kind) {
    case 'choice':
      return <Select {...props} />
    case 'multi':
      return <Checkboxes {...props} />
    case 'flag':
      return (
        <input
          {...attributes}
          type="checkbox"
          checked={value === 'yes'}
          onChange={(event) => onValue(flagValue(event.currentTarget.checked))}
        />
      )
    case 'file':
      return (
        <input
          {...attributes}
          type="file"
          onChange={({ currentTarget: { files } }) =>
            onValue(files?.[0] ? fileValue(files[0]) : '')
          }
        />
      )
    case 'data':
    case 'lines':
      return <textarea {...text} rows={Math.min(12, value.split('\n').length + 1)} />
    case 'password':
      return <input {...text} type="password" autocomplete="new-password" />
    case 'host':
    case 'class':
    case 'tenant':
      return (
        <>
          <input {...text} list={`${attributes.id}-names`} />
          <Suggestions id={`${attributes.id}-names`} kind={field.kind} text={value} />
        </>
      )
    default:
      return <input {...text} />
  }
}

/** Includes chosen values that the list lacks, so that the form shows everything it submits. */
function useFieldOptions({ field, values }: InputProps): readonly Option[] {
  const { options = [], useOptions = () => options } = field
  const toOption = (one: string | Option): Option =>
    typeof one === 'string' ? { value: one, label: one } : one

  const listed = (useOptions(values) ?? []).map(toOption)
  const unlisted = linesOf(values[field.name]).filter(
    (chosen) => !listed.some(({ value }) => value === chosen),
  )

  return [...listed, ...unlisted.map(toOption)]
}

function Select(props: InputProps): JSX.Element {
  const { attributes, field, onValue, values } = props
  const options = useFieldOptions(props)
  const prompt = options.length > 0 ? 'Choose…' : 'None available'
  const placeholder = field.placeholder ?? (field.required ? prompt : undefined)
  return (
    <select
      {...attributes}
      value={values[field.name] ?? ''}
      onChange={({ currentTarget: { value } }) =>
        onValue(value, options.find((one) => one.value === value)?.sets)
      }
    >
      {placeholder !== undefined && <option value="">{placeholder}</option>}
      {options.map(({ disabled, label, value }) => (
        <option key={value} value={value} disabled={disabled}>
          {label}
        </option>
      ))}
    </select>
  )
}

function Checkboxes(props: InputProps): JSX.Element {
  const options = useFieldOptions(props)
  const chosen = linesOf(props.values[props.field.name])

  const toggle = (value: string): void => {
    const others = chosen.filter((one) => one !== value)
    props.onValue((others.length < chosen.length ? others : [...chosen, value]).join('\n'))
  }

  if (options.length === 0) return <p class="faint">None available</p>
  return (
    <div class="checkboxes">
      {options.map(({ disabled, label, value }) => (
        <label key={label}>
          <input
            type="checkbox"
            disabled={disabled}
            checked={value === '' || chosen.includes(value)}
            onChange={() => toggle(value)}
          />
          {label}
        </label>
      ))}
    </div>
  )
}

const LISTS: Readonly<Record<Suggested, (question: object) => readonly Named[] | undefined>> = {
  host: (question) => useQuery(listNodes, question).value?.nodes,
  class: (question) => useQuery(listStorageClasses, question).value?.storageClasses,
  tenant: (question) => useQuery(listTenants, question).value?.tenants,
}

function Suggestions({
  id,
  kind,
  text,
}: {
  readonly id: string
  readonly kind: Suggested
  readonly text: string
}): JSX.Element {
  const useNames = LISTS[kind]
  const names = useNames({ nameFilter: text.toLowerCase(), pageSize: 50 }) ?? []
  return (
    <datalist id={id}>
      {names.map(({ meta }) => (
        <option key={meta.name} value={meta.name} />
      ))}
    </datalist>
  )
}
