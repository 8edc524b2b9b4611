//! The limits of forms and answers, and those of the cluster that pages, imports and `oknoctl` check too.

/// The size of a form's canonical JSON.
pub const MAX_FORM_BYTES: usize = 64 * 1024;
/// The size of the answers in JSON.
pub const MAX_ANSWERS_BYTES: usize = 64 * 1024;
/// The number of levels in a form. Its top fields are on level 1, and an address counts as one field.
pub const MAX_DEPTH: usize = 8;
/// The number of fields in a form, groups included.
pub const MAX_FIELDS: usize = 500;
/// The number of rows in a list.
pub const MAX_ROWS: usize = 100;
/// The number of choices of one field.
pub const MAX_CHOICES: usize = 500;
/// The length of a field's name.
pub const MAX_NAME_CHARS: usize = 64;
/// The length of a label, a hint or a choice.
pub const MAX_LABEL_CHARS: usize = 2_000;
/// The length of a regular expression.
pub const MAX_PATTERN_CHARS: usize = 500;
/// The length of an answer on one line.
pub const MAX_TEXT_CHARS: usize = 2_000;
/// The length of a long text or of a list of coordinates.
pub const MAX_LONG_TEXT_CHARS: usize = 10_000;
/// The number of problems that one check reports.
pub const MAX_PROBLEMS: usize = 200;

/// The maximum number of applicants per case, enough for a family's joint application.
pub const APPLICANTS_MAX: usize = 8;

/// The maximum length of a code, in characters.
pub const CODE_MAX: usize = 64;

/// The maximum length of names, addresses and references, in characters.
pub const LINE_MAX: usize = 300;

/// The maximum length of notes, reasons and answers, in characters.
pub const TEXT_MAX: usize = 4_000;

/// The maximum number of sheets in one document, about a box of files. A larger number is treated as a typo.
pub const SHEETS_MAX: u32 = 10_000;

/// The maximum number of a register's columns.
pub const COLUMNS_MAX: usize = 20;

/// The maximum length of a value in a register, in characters.
pub const VALUE_MAX: usize = 500;

/// The maximum number of files per document. Their names and messages then fit in one commit.
pub const FILES_MAX: usize = 100;

/// The maximum number of signatures per document, enough for a contract with many owners.
pub const SIGNATURES_MAX: usize = 32;

/// The maximum length of the note that closes a task, in characters.
pub const NOTE_MAX: usize = 500;

/// The longest an office may keep deciding without contact with the cluster.
pub const OFFLINE_MAX_MS: i64 = 10 * 86_400_000;

/// The maximum length of the name of a service, authority, document or ground, in characters.
pub const NAME_MAX: usize = 1_000;
/// The maximum number of cases in a batch, and of documents in one submission.
pub const BATCH_MAX: usize = 100;
/// The maximum number of cases in a complex request.
pub const COMPLEX_MAX: usize = 12;
/// The maximum size of a blank's file. Each office server downloads it, and each print stores a filled copy.
pub const BLANK_BYTES_MAX: u64 = 8 << 20;
/// The maximum number of records in a person's request about their data.
pub const PRIVACY_RECORDS_MAX: usize = 200;
