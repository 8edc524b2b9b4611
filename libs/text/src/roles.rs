//! The roles of the staff, which the cluster and the pages share.

use crate::Language;
use serde::{Deserialize, Serialize};

macro_rules! roles {
    ($($(#[$doc:meta])* $role:ident $name:literal $level:literal $russian:literal $english:literal;)+) => {
        /// A person's role (R-S1). The order is part of the stored form.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum Role {
            $($(#[$doc])* $role,)+
        }

        impl Role {
            pub const ALL: [Self; [$($name),+].len()] = [$(Self::$role),+];

            pub const fn name(self) -> &'static str {
                match self { $(Self::$role => $name,)+ }
            }

            /// Returns the lowest feature level at which a person may have this role.
            pub const fn level(self) -> u32 {
                match self { $(Self::$role => $level,)+ }
            }

            pub const fn title(self, l: Language) -> &'static str {
                match self { $(Self::$role => l.t($russian, $english),)+ }
            }

            pub fn parse(name: &str) -> Option<Self> {
                Self::ALL.into_iter().find(|role| role.name() == name)
            }
        }
    };
}

roles! {
    /// Works on cases and the queue of their offices.
    Officer "officer" 3 "Специалист" "Officer";
    /// An officer who heads an office.
    Head "head" 3 "Руководитель" "Head";
    /// Manages the directory and catalogue, but not cases.
    Administrator "administrator" 3 "Администратор" "Administrator";
    /// Has read-only access.
    Auditor "auditor" 3 "Аудитор" "Auditor";
    /// Edits and publishes the catalogue's services, and has no access to cases or queues.
    Editor "editor" 9 "Методолог" "Service editor";
    /// Reads the audit trail and the report of rights, and has no access to cases or queues.
    Security "security" 9 "Специалист по безопасности" "Security officer";
    /// Heads the network: reads the cases and reports of all offices, and handles complaints.
    Director "director" 9 "Директор сети" "Director of the network";
    /// Carries paper between offices.
    Courier "courier" 9 "Курьер" "Courier";
    /// Tells callers the status of their cases and books visits, in any office.
    CallOperator "call-operator" 9 "Оператор колл-центра" "Call-centre operator";
    /// Works for an authority, and handles the sets that were sent to it.
    Authority "authority" 9 "Сотрудник ведомства" "Authority employee";
}
