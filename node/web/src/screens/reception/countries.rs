//! Converts between country names, which officers read in documents, and the three-letter codes (ISO 3166-1)
//! that the API requires.

/// Country codes and names: neighbouring countries first, then the others alphabetically.
const COUNTRIES: &str = "\
    KAZ Казахстан, UZB Узбекистан, TJK Таджикистан, KGZ Киргизия, BLR Белоруссия, ARM Армения, \
    AZE Азербайджан, MDA Молдавия, UKR Украина, TKM Туркмения, GEO Грузия, ABH Абхазия, AUS Австралия, \
    AUT Австрия, AFG Афганистан, ALB Албания, DZA Алжир, AGO Ангола, ARG Аргентина, BGD Бангладеш, \
    BEL Бельгия, BEN Бенин, BGR Болгария, BIH Босния и Герцеговина, BRA Бразилия, GBR Великобритания, \
    HUN Венгрия, VEN Венесуэла, VNM Вьетнам, GHA Гана, GIN Гвинея, DEU Германия, GRC Греция, DNK Дания, \
    EGY Египет, ZMB Замбия, ZWE Зимбабве, ISR Израиль, IND Индия, IDN Индонезия, JOR Иордания, \
    IRQ Ирак, IRN Иран, IRL Ирландия, ISL Исландия, ESP Испания, ITA Италия, YEM Йемен, KHM Камбоджа, \
    CMR Камерун, CAN Канада, QAT Катар, KEN Кения, CYP Кипр, CHN Китай, PRK КНДР, COL Колумбия, \
    COG Конго, KOR Корея, CIV Кот-д’Ивуар, CUB Куба, LAO Лаос, LVA Латвия, LBN Ливан, LBY Ливия, \
    LTU Литва, LUX Люксембург, MLI Мали, MAR Марокко, MEX Мексика, MNG Монголия, MMR Мьянма, NPL Непал, \
    NGA Нигерия, NLD Нидерланды, NZL Новая Зеландия, NOR Норвегия, ARE ОАЭ, PAK Пакистан, \
    PSE Палестина, PER Перу, POL Польша, PRT Португалия, ROU Румыния, SAU Саудовская Аравия, \
    MKD Северная Македония, SEN Сенегал, SRB Сербия, SYR Сирия, SVK Словакия, SVN Словения, SDN Судан, \
    USA США, THA Таиланд, TZA Танзания, TUN Тунис, TUR Турция, UGA Уганда, PHL Филиппины, \
    FIN Финляндия, FRA Франция, HRV Хорватия, MNE Черногория, CZE Чехия, CHL Чили, CHE Швейцария, \
    SWE Швеция, LKA Шри-Ланка, EST Эстония, ETH Эфиопия, ZAF ЮАР, OST Южная Осетия, JPN Япония";

fn countries() -> impl Iterator<Item = (&'static str, &'static str)> {
    COUNTRIES.split(", ").filter_map(|country| country.split_once(' '))
}

pub fn names() -> impl Iterator<Item = &'static str> {
    countries().map(|(_, name)| name)
}

/// Returns the code of a country that was typed as a name or as a code.
pub fn code(text: &str) -> Option<String> {
    let text = text.trim();
    let known = countries().find(|(_, name)| name.to_lowercase() == text.to_lowercase());
    let code = known.map_or_else(|| text.to_uppercase(), |(code, _)| code.to_owned());
    (code.len() == 3 && code.bytes().all(|letter| letter.is_ascii_uppercase())).then_some(code)
}

/// Returns a country's name, or the code itself if it is unknown.
pub fn name(code: &str) -> &str {
    countries().find(|(known, _)| *known == code).map_or(code, |(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn countries_have_names_and_codes() {
        assert_eq!(code("казахстан ").as_deref(), Some("KAZ"));
        assert_eq!(code("bol").as_deref(), Some("BOL"));
        assert_eq!(code("Атлантида"), None);
        assert_eq!((name("UZB"), name("BOL")), ("Узбекистан", "BOL"));
    }
}
