/** The definition of a form field. */

/** A form's input by field name. A flag is "yes" or ""; `values.ts` decodes the other kinds. */
export type Values = Readonly<Record<string, string>>

/** Text fields that suggest the names of existing resources. */
export type Suggested = 'host' | 'class' | 'tenant'

/** An entry of a `choice` or `multi` field. */
export interface Option {
  readonly value: string
  readonly label: string
  /** Other fields that choosing this option fills in. */
  readonly sets?: Values
  readonly disabled?: boolean
}

/** A hook that loads options, and returns undefined until they arrive. */
export type UseOptions = (values: Values) => readonly Option[] | undefined

/** One input of a form. */
export interface Field {
  readonly name: string
  readonly label: string
  /** `lines` and `data` are text areas, `multi` is checkboxes, and `rows` repeats `columns`. */
  readonly kind:
    | 'text'
    | 'password'
    | 'number'
    | 'size'
    | 'choice'
    | 'multi'
    | 'flag'
    | 'lines'
    | 'data'
    | 'file'
    | 'rows'
    | Suggested
  /** A heading shown before this field. */
  readonly heading?: string
  /** A collapsed section, shown after the ungrouped fields. */
  readonly group?: string
  readonly initial?: string
  readonly hint?: string
  /** Describes the empty value. In a `choice`, it adds an option for that value. */
  readonly placeholder?: string
  readonly options?: readonly (string | Option)[]
  readonly useOptions?: UseOptions
  /** Its options are the tenant's own, but the coordinator would accept another tenant's. */
  readonly isOwned?: true
  /** For `rows`: the fields of one row, and what a row is called, such as "rule". */
  readonly columns?: readonly Field[]
  readonly rowNoun?: string
  /** Other fields that editing this field fills in. */
  readonly sets?: Values
  /** The dry run waits until all required fields are filled in. */
  readonly required?: boolean
  /** Throws if a non-empty value is invalid. */
  readonly validate?: (value: string) => unknown
  /** A dry run error that matches is shown at this field. */
  readonly errorPattern?: RegExp
  /** The CLI flag by which the coordinator's messages name this field, such as "restart". */
  readonly flag?: string
  /** While false, the field is hidden and submitted as "". */
  readonly when?: (values: Values) => boolean
}
