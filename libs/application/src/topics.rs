//! The topics of consultations (R-P6).

/// Each topic's code, with its Russian and English names.
pub const TOPICS: [(&str, &str, &str); 8] = [
    ("topic-documents", "Какие нужны документы", "Which documents are needed"),
    ("topic-entitlement", "Кому положена услуга", "Who is entitled"),
    ("topic-terms", "Сроки", "Terms"),
    ("topic-fee", "Пошлина и льготы", "Fees and exemptions"),
    ("topic-progress", "Ход дела", "A case's progress"),
    ("topic-refusal", "Отказ и жалоба", "Refusals and complaints"),
    ("topic-booking", "Запись и часы работы", "Booking and opening hours"),
    ("topic-portal", "Госуслуги", "The state portal"),
];
