<?xml version="1.0" encoding="UTF-8"?>
<extract_base_params_room guid="00000000-0000-4000-8000-000000000001">
  <details_statement>
    <group_top_requisites>
      <organ_registr_rights>Учебное управление Росреестра</organ_registr_rights>
      <date_formation>2026-01-01</date_formation>
      <registration_number>КУВИ-000/0000-1</registration_number>
    </group_top_requisites>
  </details_statement>
  <details_request>
    <date_received_request>2026-01-01</date_received_request>
    <date_receipt_request_reg_authority_rights>2026-01-01</date_receipt_request_reg_authority_rights>
  </details_request>
  <room_record>
    <record_info><registration_date>2015-03-02T00:00:00+03:00</registration_date></record_info>
    <object>
      <common_data><cad_number>CADASTRAL-NUMBER</cad_number><quarter_cad_number>00:00:0000000</quarter_cad_number><type><code>002001003000</code><value>Помещение</value></type></common_data>
    </object>
    <params><area>45.6</area><name>Квартира</name><purpose><code>206002000000</code><value>Жилое</value></purpose></params>
    <address_room>
      <address><address><readable_address>Учебная обл., г. Примерск, ул. Образцовая, д. 1, кв. 1</readable_address></address></address>
    </address_room>
    <cost><value>3500000</value></cost>
  </room_record>
  <right_records>
    <right_record>
      <record_info><registration_date>2015-03-02T00:00:00+03:00</registration_date></record_info>
      <right_data>
        <right_type><code>001001000000</code><value>Собственность</value></right_type>
        <right_number>CADASTRAL-NUMBER-00/000/2015-1</right_number>
      </right_data>
      <right_holders>
        <right_holder><individual><surname>Образцов</surname><name>Пример</name><patronymic>Тестович</patronymic></individual></right_holder>
      </right_holders>
    </right_record>
  </right_records>
  <restrict_records>
    <restrict_record>
      <record_info><registration_date>2015-03-02T00:00:00+03:00</registration_date></record_info>
      <restrictions_encumbrances_data>
        <restriction_encumbrance_number>CADASTRAL-NUMBER-00/000/2015-2</restriction_encumbrance_number>
        <restriction_encumbrance_type><code>022008000000</code><value>Ипотека в силу закона</value></restriction_encumbrance_type>
      </restrictions_encumbrances_data>
      <right_holders>
        <right_holder><legal_entity><entity><resident><name>АО «Учебный банк»</name></resident></entity></legal_entity></right_holder>
      </right_holders>
    </restrict_record>
  </restrict_records>
  <recipient_statement>Учебный МФЦ</recipient_statement>
  <status>Сведения об объекте недвижимости имеют статус «актуальные»</status>
</extract_base_params_room>
