/** The columns of an allocation that a snapshot contains as plain numbers. */
export interface RestoredColumns {
  readonly desired: number;
  readonly client: number;
  readonly health: number;
  readonly isReplaced: number;
  readonly createIndex: number;
  readonly modifyIndex: number;
  readonly allocModifyIndex: number;
  readonly modifyTimeMs: number;
  /** This column and the next two contain the addresses of records that are already stored. */
  readonly own: number;
  readonly control: number;
  readonly details: number;
}
