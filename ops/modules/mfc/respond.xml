<ResultResponse xmlns="{{ ns }}"><Accepted>true</Accepted></ResultResponse>
